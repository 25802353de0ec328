package org.keelfs.it.sim;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.Invariant;
import org.keelfs.lease.LeaseMode;
import org.keelfs.metadata.layout.rules.ChunkChange;
import org.keelfs.metadata.layout.rules.ChunkRequest;
import org.keelfs.metadata.layout.rules.ChunkResult;
import org.keelfs.metadata.layout.rules.Epochs;
import org.keelfs.metadata.layout.rules.Fences;
import org.keelfs.metadata.layout.rules.LayoutTable;
import org.keelfs.metadata.layout.rules.RequestedChunk;
import org.keelfs.metadata.lease.table.LeaseReturn;
import org.keelfs.metadata.namespace.Copies;
import org.keelfs.metadata.namespace.RootDirectory;
import org.keelfs.metadata.tables.StoredTables;
import org.keelfs.model.Caller;
import org.keelfs.model.ChunkId;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.CloneCommand;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.Evicted;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.Origin;
import org.keelfs.namespace.SetAttributesCommand;
import org.keelfs.namespace.SetSharedCommand;
import org.keelfs.register.FenceOutcome;
import org.keelfs.register.FenceRound;
import org.keelfs.register.Membership;
import org.keelfs.register.Round;
import org.keelfs.register.WholeChunk;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.GarbageRow;
import org.keelfs.schema.InodePool;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;

/**
 * The simulated metadata server. It drives the production state machines for leases, layouts and
 * fences over in-memory tables. One file holds the chunks that all clients use, and a second file
 * occasionally clones them.
 */
final class SimMetadata implements SimLeases.Port {
    static final int ENDPOINT = 0;

    static final int VOLUME = 1;
    private static final int CHUNK_BYTES = 1 << 20;
    private static final long HEARTBEAT_NS = 100_000;

    /** Maximum time for the log to sync a record. */
    private static final long LOG_MAX_NS = 6_000;

    /** The session that changes replica sets. */
    static final SessionId HEALER = new SessionId(Long.MAX_VALUE);

    private final SimCluster cluster;
    final SimKeys keys = new SimKeys();
    final Tables tables;
    private final InodeId file;
    final InodeId clone;
    private final SimLeases leases;
    private final SimFormerWriter formerWriter;
    private LayoutTable<Asked> layouts;
    private final List<Asked> asked = new ArrayList<>();
    private Epochs epochs;
    private Fences fences;

    /** Nodes that were told to give up a chunk, and keep a tombstone until the chunk is deleted. */
    private final TreeMap<ChunkId, TreeSet<NodeId>> formerNodes = new TreeMap<>();

    private boolean changing;

    private static final class Asked extends ChunkRequest {
        final RequestedChunk want;
        final Consumer<SimLayout> reply;

        /** Lets other sessions have leases again, after a recall. */
        Runnable release = () -> {};

        Asked(SessionId session, RequestedChunk want, Consumer<SimLayout> reply) {
            super(session, VOLUME, List.of(want));
            this.want = want;
            this.reply = reply;
        }
    }

    SimMetadata(SimCluster cluster) {
        this.cluster = cluster;
        this.formerWriter = new SimFormerWriter(cluster);
        this.tables = cluster.rules.tables(new StoredTables(keys));
        this.epochs = new Epochs(() -> Epochs.reserve(tables));
        var options = cluster.options;
        int replicas = options.replicas;
        tables.putVolume(
                new VolumeRow(VOLUME, "v", CHUNK_BYTES, replicas, new byte[0], InodeId.ROOT));
        var _ = RootDirectory.create(tables, VOLUME, 0, 0, 0755, 1);
        this.file = create("file");
        this.clone = create("clone");
        this.leases = new SimLeases(cluster, file, this, () -> epochs.last());
        this.layouts = layoutTable();
        this.fences = cluster.rules.fences(epochs);
        open(HEALER);
        if (options.shared) {
            var grow = SetAttributesCommand.truncate(file, (long) options.chunks * CHUNK_BYTES);
            Invariant.check(run(grow) && run(new SetSharedCommand(file, true, 0)), "a device");
        }
    }

    private InodeId create(String name) {
        int mode = FileType.REGULAR.modeBits() | 0644;
        var made = run(CreateCommand.of(InodeId.ROOT, Name.of(name), mode));
        var entry = tables.entry(InodeId.ROOT, Name.of(name));
        Invariant.check(made && entry != null, "%s is made", name);
        return entry.inode();
    }

    private boolean run(NamespaceCommand<?> command) {
        return command.run(tables, new Origin(HEALER, VOLUME, Caller.ROOT, 1)).errno() == null;
    }

    private LayoutTable<Asked> layoutTable() {
        return new LayoutTable<>(
                leases.table(),
                cluster.rules.layoutRules(),
                this::newEpoch,
                (_, _) -> cluster.place());
    }

    /** The file's chunk. */
    @Nullable ChunkRow chunk() {
        return chunkOf(file, 0);
    }

    @Nullable ChunkRow row(ChunkId chunk) {
        return tables.chunk(chunk);
    }

    /**
     * The chunks of both files and of the snapshots. A copy that is not OPEN comes before its
     * origin.
     */
    List<ChunkRow> chunks() {
        var all = new ArrayList<>(Stream.concat(chunksOf(file), chunksOf(clone)).toList());
        cluster.snapshots
                .savedChunks()
                .forEach(row -> all.add(row.origin() == null ? all.size() : 0, row));
        return all;
    }

    private Stream<ChunkRow> chunksOf(InodeId inode) {
        return IntStream.range(0, cluster.options.chunks)
                .mapToObj(index -> chunkOf(inode, index))
                .filter(Objects::nonNull);
    }

    /** A chunk that lacks a node, else a random one. */
    @Nullable ChunkRow chunkToMove() {
        var chunks = chunks();
        return chunks.stream()
                .filter(cluster::placeIsNeeded)
                .findFirst()
                .orElseGet(
                        () ->
                                chunks.isEmpty()
                                        ? null
                                        : chunks.get(cluster.scheduler.below(chunks.size())));
    }

    /** A chunk that lacks a replica or has different ones, or null. */
    @Nullable ChunkRow chunkToHeal() {
        return chunks().stream().filter(row -> !isWhole(row)).findFirst().orElse(null);
    }

    private boolean isWhole(ChunkRow row) {
        var states =
                row.replicas().nodes().stream()
                        .map(node -> Optional.ofNullable(cluster.node(node).state(row.id())))
                        .distinct()
                        .toList();
        return !cluster.placeIsNeeded(row)
                && states.size() == 1
                && states.getFirst().stream().allMatch(state -> state.sealed() == row.epoch());
    }

    private @Nullable ChunkRow chunkOf(InodeId inode, int index) {
        var id = tables.chunkAt(inode, index);
        return id == null ? null : tables.chunk(id);
    }

    InodeId file() {
        return file;
    }

    SimDevice device() {
        return new SimDevice(cluster, tables, file);
    }

    long newEpoch() {
        return epochs.draw();
    }

    /** Writes a change to the log. Returns an empty result if the change came too late. */
    private Optional<ChunkRow> record(ChunkChange change) {
        var row = cluster.rules.apply(change, tables);
        cluster.trace("metadata records %s%s", change, row == null ? ": too late" : "");
        if (row != null && row.opened()) {
            device().onOpened(row.id(), row.epoch());
            formerWriter.onUsed(row.exposed() ? null : row);
        }
        return Optional.ofNullable(row);
    }

    /** Runs the action once the log has synced everything recorded so far. */
    void whenSynced(Runnable then) {
        cluster.scheduler.after(cluster.scheduler.between(0, LOG_MAX_NS), ENDPOINT, then);
    }

    // ---- sessions and leases ----

    void open(SessionId session) {
        tables.putSession(SessionRow.open(session, VOLUME, InodePool.EMPTY));
        leases.table().onOpen(session, cluster.scheduler.nowNs());
    }

    SimLeases leases() {
        return leases;
    }

    void giveBack(SessionId session, long generation, boolean inDoubt, @Nullable WholeChunk whole) {
        if (whole != null && !inDoubt) {
            record(
                            new ChunkChange.HandOver(
                                    whole, session.value(), !cluster.options.keepsCapabilities))
                    .ifPresent(
                            row -> {
                                layouts.onHandedOver(whole);
                                formerWriter.onHandedOver(row);
                            });
        }
        leases.giveBack(session, new LeaseReturn(generation, LeaseMode.NONE, inDoubt));
    }

    @Override
    public void evict(SessionId session, Runnable done) {
        whenSynced(
                () -> {
                    var row = tables.session(session);
                    Invariant.check(row != null, "%s is on record", session);
                    Evicted.evict(tables, row);
                    done.run();
                });
    }

    // ---- layouts ----

    void layout(SessionId session, RequestedChunk want, Consumer<SimLayout> reply) {
        var request = new Asked(session, want, reply);
        asked.add(request);
        goOn(request);
    }

    /** The layout that goes with a grant of READ, or null. */
    @Nullable SimLayout layoutWithGrant(SessionId session) {
        var want =
                new RequestedChunk(
                        file(), 0, false, new byte[0], 0, false, RequestedChunk.Use.READ);
        ChunkResult answer =
                layouts.withGrant(
                        new Asked(session, want, _ -> {}), tables, cluster.scheduler.nowNs());
        return answer == null ? null : describe(answer);
    }

    private void goOn(Asked request) {
        switch (layouts.decide(request, tables, cluster.scheduler.nowNs())) {
            case ANSWER -> answer(request, describe(request.answers().getFirst()));
            case RECORD -> {
                var rows = request.changes().stream().map(this::record).toList();
                whenSynced(() -> onRecorded(request, rows));
            }
            case RECALL ->
                    leases.alone(
                            request.session(),
                            release -> onRecalled(request, release),
                            () -> answer(request, SimLayout.refused(Errno.EAGAIN)));
            case SETTLE ->
                    cluster.snapshots.settle(
                            request.unsettled().getFirst(), opened -> onSettled(request, opened));
            case WAIT -> {
                // The table returns the request later.
            }
        }
    }

    private void onSettled(Asked request, boolean opened) {
        if (asked.contains(request)) {
            request.onSettled(opened);
            goOn(request);
        }
    }

    LayoutTable<?> layouts() {
        return layouts;
    }

    /** Ends the hold of a snapshot. */
    void release(List<SessionId> yielded) {
        layouts.release(VOLUME, yielded).forEach(this::goOn);
    }

    private void onRecalled(Asked request, Runnable release) {
        if (asked.contains(request)) {
            request.release = release;
            request.onRecalled();
            goOn(request);
        } else {
            release.run(); // The server has restarted.
        }
    }

    private void answer(Asked request, SimLayout answer) {
        if (asked.remove(request)) {
            request.reply.accept(answer);
            request.release.run();
        }
    }

    private void onRecorded(Asked request, List<Optional<ChunkRow>> rows) {
        if (asked.contains(request)) {
            layouts.onRecorded(request, rows, cluster.scheduler.nowNs()).forEach(this::goOn);
        }
    }

    private SimLayout describe(ChunkResult answer) {
        var row = answer.chunk();
        formerWriter.onUsed(row);
        var origin = row == null ? null : originOf(row);
        long pack = row != null ? row.pack() : answer.packed() == null ? 0 : answer.packed().pack();
        return new SimLayout(answer.refusal(), row, answer.hint(), answer.before(), origin, pack);
    }

    /** The origin of a copy that is not recorded OPEN. */
    Membership.@Nullable CopySource originOf(ChunkRow row) {
        var from = Copies.originOf(tables, row);
        return from == null
                ? null
                : new Membership.CopySource(from.id(), from.frozenEpoch(), row.createdEpoch());
    }

    /** The sealer reports the chunk OPEN. */
    void sealed(SessionId session, ChunkId chunk, long epoch, Consumer<Boolean> reply) {
        if (!layouts.isSealer(session, chunk, epoch)) {
            var row = tables.chunk(chunk);
            reply.accept(row != null && row.epoch() == epoch && row.opened());
            return;
        }
        boolean current = record(new ChunkChange.Open(chunk, epoch)).isPresent();
        whenSynced(
                () -> {
                    layouts.onSealed(chunk, epoch);
                    collect();
                    reply.accept(current);
                });
    }

    /**
     * Restarts the server. Seals in progress are forgotten, and outstanding requests are repeated.
     * All sessions reclaim their leases at once.
     */
    void restart() {
        cluster.trace("metadata restarts");
        cluster.packs.restart();
        epochs = new Epochs(() -> Epochs.reserve(tables));
        fences = cluster.rules.fences(epochs);
        layouts = layoutTable();
        changing = false;
        cluster.healing.restart();
        cluster.snapshots.restart();
        var again = List.copyOf(asked);
        asked.clear();
        again.forEach(request -> request.release.run());
        again.forEach(request -> layout(request.session(), request.want, request.reply));
    }

    // ---- truncation, clones, garbage (R11) ----

    /** Drops the file's chunk. Replies whether it did. */
    void truncate(SessionId session, Consumer<Boolean> reply) {
        leases.alone(
                session,
                applied ->
                        empty(
                                file,
                                done -> {
                                    applied.run();
                                    reply.accept(done);
                                }),
                () -> reply.accept(false));
    }

    /** Clones the chunk into the second file, provided that the chunk may be frozen. */
    void cloneFile(SessionId session, int index, Consumer<Boolean> reply) {
        leases.alone(
                session,
                applied -> {
                    boolean cloned =
                            run(new CloneCommand(file, clone, index, index, 1, 0, 0, false));
                    cluster.trace("metadata clones %s: %s", chunkOf(file, index), cloned);
                    collect();
                    reply.accept(cloned);
                    applied.run();
                },
                () -> reply.accept(false));
    }

    /** The other file drops its cloned chunk. */
    void dropClone() {
        empty(clone, _ -> {});
    }

    private void empty(InodeId inode, Consumer<Boolean> then) {
        var exposed = fences.beforeChange(tables, inode);
        if (exposed.isEmpty()) {
            cut(inode);
            then.accept(true);
            return;
        }
        var fresh = record(exposed.getFirst()).orElseThrow();
        fence(
                fresh,
                fenced -> {
                    if (fenced) {
                        cut(inode);
                    }
                    then.accept(fenced);
                });
    }

    private void cut(InodeId inode) {
        var cut = SetAttributesCommand.truncate(inode, 0);
        Invariant.check(run(cut), "%s is cut", inode);
        collect();
    }

    private void fence(ChunkRow row, Consumer<Boolean> then) {
        run(
                new FenceRound(row.id(), row.epoch(), row.replicas(), cluster.times()),
                row,
                originOf(row),
                true,
                outcome -> {
                    boolean fenced = outcome instanceof FenceOutcome.Fenced;
                    if (fenced) {
                        var _ = record(new ChunkChange.Fenced(row.id(), row.epoch()));
                    }
                    then.accept(fenced);
                });
    }

    /** Instructs the nodes to delete unreferenced chunks, after a fence where needed. */
    void collect() {
        for (GarbageRow garbage : tables.garbageAfter(0, Integer.MAX_VALUE)) {
            var id = garbage.chunk();
            if (fences.mayDrop(garbage)) {
                tables.deleteGarbage(id);
                var nodes = new TreeSet<>(garbage.replicas().nodes());
                nodes.addAll(formerNodes.getOrDefault(id, new TreeSet<>()));
                nodes.forEach(node -> order(node, id, garbage.floor(), false));
            }
        }
        for (ChunkRow row : fences.nextGarbage(tables)) {
            fence(row, fenced -> onGarbageFenced(row.id(), fenced));
        }
    }

    private void onGarbageFenced(ChunkId id, boolean fenced) {
        fences.onRoundEnded(id);
        if (fenced) {
            collect();
        } else {
            cluster.scheduler.after(HEARTBEAT_NS, ENDPOINT, this::collect);
        }
    }

    /**
     * Instructs a node to drop a chunk, and repeats the instruction at each heartbeat until the
     * node receives it.
     */
    void order(NodeId node, ChunkId gone, long epoch, boolean tombstone) {
        cluster.scheduler.after(
                cluster.scheduler.between(0, HEARTBEAT_NS),
                ENDPOINT,
                () -> {
                    if (cluster.gone(node)) {
                        return;
                    }
                    if (cluster.node(node).up() && !cluster.network.cut(ENDPOINT, node.value())) {
                        cluster.node(node).drop(gone, epoch, tombstone);
                    } else {
                        order(node, gone, epoch, tombstone);
                    }
                });
    }

    /**
     * Runs a round at the server.
     *
     * @param origin of a copy that the round is to open
     */
    <O> void run(
            Round<O> round,
            ChunkRow row,
            Membership.@Nullable CopySource origin,
            boolean heals,
            Consumer<O> done) {
        new RoundRunner<>(
                        cluster,
                        ENDPOINT,
                        Runnable::run,
                        node ->
                                new Membership(
                                        true,
                                        row.replicas().contains(node)
                                                ? row.membersSince()
                                                : Membership.NEWEST,
                                        0,
                                        origin,
                                        heals),
                        round,
                        done)
                .start();
    }

    // ---- replica sets (R9) ----

    /**
     * Asks the healer to change the set, to one without dead nodes or to any other. Sessions keep
     * their leases.
     */
    void wantChange() {
        if (!changing) {
            changing = true;
            cluster.healing.start(() -> changing = false);
        }
    }

    /** Closes the chunk's position for a change. Returns false if it is already closed. */
    boolean beginChange(ChunkRow row) {
        return layouts.beginChange(row);
    }

    /** Allocates a fresh epoch for a change, and continues when it is synced. */
    void drawForChange(ChunkRow row, Consumer<ChunkRow> then) {
        var fresh = record(new ChunkChange.Fence(row.id(), newEpoch())).orElseThrow();
        whenSynced(() -> then.accept(fresh));
    }

    void endChange(ChunkRow row) {
        layouts.endChange(row).forEach(this::goOn);
    }

    /** Whether all members can vote: no change of the set, no unopened copy, no tombstone. */
    boolean allVote() {
        return !changing
                && Stream.concat(chunksOf(file), cluster.snapshots.savedChunks().stream())
                        .allMatch(this::allVote);
    }

    private boolean allVote(ChunkRow row) {
        return row.origin() == null
                && row.replicas().nodes().stream()
                        .noneMatch(id -> cluster.node(id).hasTombstone(row.id()));
    }

    /** Records that the copy is OPEN on the current replica set. */
    boolean commitOpen(ChunkId chunk, long epoch) {
        boolean current = record(new ChunkChange.Open(chunk, epoch)).isPresent();
        collect();
        return current;
    }

    boolean commit(WholeChunk sealed, ReplicaSet from, ReplicaSet to) {
        var row = record(new ChunkChange.ChangeReplicas(sealed, from, to));
        if (row.isEmpty()) {
            return false;
        }
        var former = formerNodes.computeIfAbsent(sealed.chunk(), _ -> new TreeSet<>());
        for (NodeId node : from.nodes()) {
            if (!to.contains(node)) {
                former.add(node);
                order(node, sealed.chunk(), sealed.epoch(), true);
            }
        }
        former.removeAll(to.nodes());
        return true;
    }
}
