package org.keelfs.metadata.layout;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Clock;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.base.ThrottledLog;
import org.keelfs.metadata.access.SessionPermissions;
import org.keelfs.metadata.layout.rules.ChunkChange;
import org.keelfs.metadata.layout.rules.ChunkRequest;
import org.keelfs.metadata.layout.rules.ChunkResult;
import org.keelfs.metadata.layout.rules.Epochs;
import org.keelfs.metadata.layout.rules.LayoutRules;
import org.keelfs.metadata.layout.rules.LayoutTable;
import org.keelfs.metadata.layout.rules.RequestedChunk;
import org.keelfs.metadata.lease.LeaseDriver;
import org.keelfs.metadata.lease.table.LeaseState;
import org.keelfs.metadata.lease.table.LeaseTable;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.namespace.Copies;
import org.keelfs.metadata.nodes.NodeLinks;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.metadata.transaction.ChunkTransaction;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SessionId;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.register.Digest;
import org.keelfs.register.Hint;
import org.keelfs.register.WholeChunk;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.schema.ChunkMapEntry;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.PackedChunkRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.security.capability.CapabilityPermissions;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.RegisterCodec;
import org.keelfs.wire.proto.MetadataProto.Layout;
import org.keelfs.wire.proto.MetadataProto.LayoutReply;
import org.keelfs.wire.proto.MetadataProto.LayoutRequest;
import org.keelfs.wire.proto.MetadataProto.LayoutWant;
import org.keelfs.wire.proto.MetadataProto.Replica;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles layout requests, by which a mount learns a chunk's replicas, epoch, key and capabilities.
 * The {@link LayoutTable} makes the decisions, and this class performs the lease recalls, log
 * writes and seals that they require. All changes of a request form one record, which is synced
 * before the reply is sent. Confined to the service's executor.
 */
public final class Layouts {
    private static final Logger LOG = LoggerFactory.getLogger(Layouts.class);

    /** Timeout for a recall. An unresponsive lease holder is evicted before it expires. */
    private static final long RECALL_NS = 60_000_000_000L;

    /** Maximum hand-overs accepted from one call. A well-behaved mount sends fewer. */
    private static final int HAND_OVERS_MAX = 3 * MessageLimits.HAND_OVERS_MAX;

    private final ThrottledLog limited = new ThrottledLog(LOG::warn);
    private final MetadataLog log;
    private final Executor executor;
    private final Clock clock;
    private final Epochs epochs;
    private final NodeTable nodes;
    private final LeaseTable leases;
    private final LeaseDriver recalls;
    private final CapabilityIssuer issuer;
    private final LayoutTable<Work> table;
    private final ServerSeals seals;
    private final FormerWriters formerWriters;

    /** Requests of sessions whose leases are not all known yet after a restart. */
    private List<Work> parked = new ArrayList<>();

    public Layouts(
            ServiceContext context,
            Epochs epochs,
            NodeTable nodes,
            NodeLinks links,
            LeaseTable leases,
            LeaseDriver recalls,
            CapabilityIssuer issuer) {
        this.log = context.log();
        this.executor = context.executor();
        this.clock = context.clock();
        this.recalls = recalls;
        this.epochs = epochs;
        this.nodes = nodes;
        this.leases = leases;
        this.issuer = issuer;
        this.seals = new ServerSeals(context, nodes, links, issuer);
        this.formerWriters = new FormerWriters(context, leases, this::sealForReaders);
        this.table =
                new LayoutTable<>(
                        leases,
                        new LayoutRules(LayoutRules.SEAL_TIMEOUT_NS),
                        epochs::draw,
                        new NodePlacer());
    }

    /**
     * The session that requests a layout.
     *
     * @param volume that it mounts
     * @param certificate SHA-256 of role and name in its certificate, 32 bytes
     */
    public record Asker(
            SessionId session, int volume, ByteString certificate, SessionPrivileges privileges) {}

    /** A request in progress. */
    private static final class Work extends ChunkRequest {
        final Asker asker;
        final List<LayoutWant> wants;
        final CompletableFuture<LayoutReply> reply = new CompletableFuture<>();

        Work(Asker asker, List<LayoutWant> wants) {
            super(
                    asker.session(),
                    asker.volume(),
                    asker.privileges(),
                    wants.stream().map(Layouts::want).toList());
            this.asker = asker;
            this.wants = wants;
        }
    }

    private static RequestedChunk want(LayoutWant want) {
        return new RequestedChunk(
                new InodeId(want.getInode()),
                want.getChunkIndex(),
                want.getWrite(),
                want.getWrappedKey().toByteArray(),
                want.getKnownEpoch(),
                want.getNewEpoch(),
                use(want));
    }

    private static RequestedChunk.Use use(LayoutWant want) {
        if (want.getShared()) {
            return RequestedChunk.Use.SHARED;
        }
        if (want.getFreeze()) {
            return RequestedChunk.Use.FREEZE;
        }
        if (want.getSpare()) {
            return RequestedChunk.Use.SPARE;
        }
        return want.getChange() ? RequestedChunk.Use.CHANGE : RequestedChunk.Use.READ;
    }

    private final class NodePlacer implements LayoutTable.Placer {
        @Override
        public ReplicaSet position(VolumeRow volume, long epoch) {
            try {
                ReplicaSet chosen =
                        nodes.placement()
                                .choose(
                                        volume.replicas(),
                                        volume.classes(),
                                        nodes.maintained(clock),
                                        epoch,
                                        clock.nanoTime());
                nodes.placement().notePlaced(chosen.nodes(), List.of());
                return chosen;
            } catch (FsException e) {
                limited.say("position", "Cannot place a chunk: " + e.getMessage());
                throw e;
            }
        }

        @Override
        public boolean hasSpaceToCopy(ReplicaSet replicas, boolean forBytes) {
            return replicas.nodes().stream()
                            .filter(node -> nodes.hasSpaceToCopy(node, forBytes))
                            .count()
                    >= replicas.majority();
        }
    }

    /** Handles a layout request. The result may complete immediately or later. */
    public CompletableFuture<LayoutReply> layout(Asker asker, LayoutRequest request) {
        var work = new Work(asker, request.getWantsList());
        begin(work);
        return work.reply;
    }

    /**
     * The layout of a file's first chunk, to include in the reply that grants a READ lease. Returns
     * null if {@link LayoutTable#withGrant} has none.
     */
    public @Nullable Layout withGrant(Asker asker, InodeId inode) {
        var want = LayoutWant.newBuilder().setInode(inode.value()).build();
        var work = new Work(asker, List.of(want));
        ChunkResult answer =
                leases.isReclaiming(asker.session())
                        ? null
                        : log.read(tables -> table.withGrant(work, tables, clock.nanoTime()));
        return answer == null ? null : layout(work, want, answer);
    }

    /**
     * Begins the layout request that would follow a grant of WRITE on a file of one chunk, if it
     * needs no more than a log record. The request is the server's guess, so it is not made while
     * its stamp could cost a suspended session its data.
     *
     * @return null if the session has to ask for itself
     */
    public @Nullable CompletableFuture<LayoutReply> takeOver(Asker asker, InodeId inode) {
        var want = LayoutWant.newBuilder().setInode(inode.value()).build();
        var work = new Work(asker, List.of(want));
        if (asker.privileges().isUnprivileged()
                || leases.isReclaiming(asker.session())
                || leases.isAnySuspended()
                || !log.read(
                        tables ->
                                isWithinFirstChunk(tables, inode)
                                        && table.wouldTakeOver(work, tables, clock.nanoTime()))) {
            return null;
        }
        begin(work);
        return work.reply;
    }

    private static boolean isWithinFirstChunk(Tables tables, InodeId inode) {
        return tables.inode(inode) instanceof InodeRow file
                && tables.volume(file.volume()) instanceof VolumeRow volume
                && file.attributes().size() <= volume.chunkBytes();
    }

    private void begin(Work work) {
        if (leases.isReclaiming(work.session())) {
            // Wait until the leases are reclaimed. EAGAIN would make the mount ask in a loop.
            parked.add(work);
        } else if (work.wants.size() > 1 && work.wants.stream().anyMatch(LayoutWant::getShared)) {
            // A request that locks others out of one file must not wait for a second file.
            work.reply.complete(
                    reply(work.wants.stream().map(w -> refusal(w, Errno.EINVAL)).toList()));
        } else if (work.wants.stream().anyMatch(ChunkSearch::isOne)) {
            int count = work.wants.size();
            work.reply.complete(
                    reply(work.wants.stream().map(w -> search(work.asker, w, count)).toList()));
        } else {
            goOn(work);
        }
    }

    private Layout search(Asker asker, LayoutWant want, int wants) {
        InodeId inode = new InodeId(want.getInode());
        Errno refused = ChunkSearch.refusal(want, wants, leases.held(asker.session(), inode));
        if (inode.isInSnapshot() && log.read(tables -> tables.inode(inode)) == null) {
            refused = Errno.ESTALE;
        }
        if (refused == null && !allows(asker.privileges(), inode, SessionPermissions.Use.READ)) {
            refused = Errno.EACCES;
        }
        if (refused != null) {
            return refusal(want, refused);
        }
        List<ChunkMapEntry> found = log.read(tables -> ChunkSearch.find(tables, want));
        return base(want)
                .addAllFound(found.stream().map(ChunkMapEntry::index).toList())
                .setFoundDigest(ChunkSearch.digest(found))
                .setPack(log.read(tables -> ChunkSearch.packBelowFirst(tables, found)))
                .build();
    }

    private boolean allows(
            SessionPrivileges privileges, InodeId inode, SessionPermissions.Use use) {
        return !privileges.isUnprivileged()
                || log.read(
                        tables ->
                                !(tables.inode(inode) instanceof InodeRow row)
                                        || SessionPermissions.allows(tables, privileges, row, use));
    }

    private void goOn(Work work) {
        try {
            long now = clock.nanoTime();
            switch (log.read(tables -> table.decide(work, tables, now))) {
                case ANSWER -> answer(work);
                case RECORD -> record(work);
                case RECALL -> recall(work);
                case SETTLE -> settle(work);
                case WAIT -> {
                    // The table returns the request later.
                }
            }
        } catch (RuntimeException e) {
            work.reply.completeExceptionally(e);
        }
    }

    /**
     * Recalls the conflicting leases. No other session gets a lease on the file between the end of
     * the recall and the reply.
     */
    private void recall(Work work) {
        long deadlineNs = clock.nanoTime() + RECALL_NS;
        recalls.request(
                work.session(),
                work.needs(),
                new LeaseDriver.Waiter() {
                    @Override
                    public void granted(long token, List<LeaseState> states) {
                        var _ =
                                work.reply.whenCompleteAsync(
                                        (_, _) -> recalls.applied(token), executor);
                        work.onRecalled();
                        goOn(work);
                    }

                    @Override
                    public void refused() {
                        work.reply.completeExceptionally(
                                new RpcException(RpcStatus.SESSION_GONE, "the session is over"));
                    }

                    @Override
                    public boolean isOver(long nowNs) {
                        return nowNs - deadlineNs >= 0;
                    }

                    @Override
                    public void expired() {
                        work.reply.complete(
                                reply(List.of(refusal(work.wants.getFirst(), Errno.EAGAIN))));
                    }
                });
    }

    /**
     * Makes epochs and new chunks durable before any session uses them. Their positions stay closed
     * until then, because a mount may repeat the request before it has the first reply.
     */
    private void record(Work work) {
        var _ =
                log.submitSynced(new ChunkTransaction(work.changes()))
                        .whenCompleteAsync(
                                (rows, failure) -> {
                                    if (failure == null) {
                                        table.onRecorded(work, rows, clock.nanoTime())
                                                .forEach(this::goOn);
                                    } else {
                                        work.reply.completeExceptionally(failure);
                                        table.onFailed(work).forEach(this::goOn);
                                    }
                                },
                                executor);
    }

    private void settle(Work work) {
        var sealed =
                work.unsettled().stream()
                        .map(chunk -> sealedByServer(work.asker.certificate(), chunk, true))
                        .toList();
        var _ =
                CompletableFuture.allOf(sealed.toArray(CompletableFuture<?>[]::new))
                        .thenRunAsync(
                                () -> {
                                    work.onSettled(
                                            sealed.stream()
                                                    .allMatch(
                                                            each -> each.join().refusal() == null));
                                    goOn(work);
                                },
                                executor);
    }

    /** Replies once the server has sealed the chunks that the session may not seal. */
    private void answer(Work work) {
        List<CompletableFuture<ChunkResult>> answers =
                work.answers().stream().map(answer -> sealedFor(work, answer)).toList();
        var _ =
                CompletableFuture.allOf(answers.toArray(CompletableFuture<?>[]::new))
                        .thenRun(
                                () ->
                                        answer(
                                                work,
                                                answers.stream()
                                                        .map(CompletableFuture::join)
                                                        .toList()))
                        .exceptionally(
                                failure -> {
                                    work.reply.completeExceptionally(failure);
                                    return null;
                                });
    }

    /** Completes on the executor. */
    private CompletableFuture<ChunkResult> sealedFor(Work work, ChunkResult answer) {
        ChunkRow row = answer.chunk();
        if (row == null || row.opened() || work.maySeal(row)) {
            return CompletableFuture.completedFuture(answer);
        }
        return sealedByServer(work.asker.certificate(), answer, false);
    }

    private CompletableFuture<ChunkResult> sealedByServer(
            ByteString holder, ChunkResult answer, boolean beforeCopy) {
        ChunkRow row = Objects.requireNonNull(answer.chunk());
        return seals.seal(holder, row, answer.hint(), beforeCopy)
                .thenComposeAsync(digest -> log.submit(opening(row, digest)), executor)
                .handleAsync(
                        (done, failure) -> {
                            table.onSealed(row.id(), row.epoch());
                            if (failure != null) {
                                limited.say(
                                        "seal",
                                        row.id()
                                                + " is not sealed for a reader: "
                                                + Futures.cause(failure).getMessage());
                            }
                            ChunkRow opened =
                                    failure == null ? done.result().getFirst().orElse(null) : null;
                            return new ChunkResult(
                                    opened == null ? Errno.EAGAIN : null, opened, null, null);
                        },
                        executor);
    }

    /** An epoch of readers keeps the digest of its seal as the hint (R4). */
    private static ChunkTransaction opening(ChunkRow row, Digest digest) {
        return new ChunkTransaction(
                List.of(
                        new ChunkChange.Open(row.id(), row.epoch()),
                        new ChunkChange.HandOver(
                                WholeChunk.forReaders(row.id(), row.epoch(), digest), 0, true)));
    }

    /**
     * Seals a chunk in a fresh epoch for readers. Returns null if the chunk is busy or lacks a
     * majority.
     */
    private @Nullable CompletableFuture<?> sealForReaders(ChunkRow row) {
        long nowNs = clock.nanoTime();
        if (row.replicas().nodes().stream().filter(node -> nodes.answers(node, nowNs)).count()
                        < row.replicas().majority()
                || !beginChange(row)) {
            return null;
        }
        return drawForChange(row)
                .thenComposeAsync(
                        fresh ->
                                sealedByServer(
                                        ByteString.EMPTY,
                                        new ChunkResult(null, fresh, fresh.hint(), null),
                                        true),
                        executor)
                .whenCompleteAsync((_, _) -> endChange(row), executor);
    }

    private void answer(Work work, List<ChunkResult> answers) {
        List<Layout> layouts = new ArrayList<>(answers.size());
        for (int i = 0; i < answers.size(); i++) {
            layouts.add(layout(work, work.wants.get(i), answers.get(i)));
        }
        work.reply.complete(reply(layouts));
    }

    private LayoutReply reply(List<Layout> layouts) {
        return LayoutReply.newBuilder()
                .setServerTimeMs(issuer.serverTimeMs())
                .addAllLayouts(layouts)
                .build();
    }

    private Layout layout(Work work, LayoutWant want, ChunkResult answer) {
        if (answer.refusal() != null) {
            return refusal(want, answer.refusal());
        }
        Layout.Builder layout =
                answer.chunk() == null
                        ? base(want).setAbsent(true)
                        : describe(work, want, answer, answer.chunk());
        if (answer.packed() instanceof PackedChunkRow packed) {
            layout.setAbsent(false)
                    .setPacked(true)
                    .setChunk(packed.id().value())
                    .setPack(packed.pack());
        }
        InodeRow device =
                want.getShared()
                        ? log.read(tables -> tables.inode(new InodeId(want.getInode())))
                        : null;
        return layout.setFileSize(device == null ? 0 : device.attributes().size()).build();
    }

    private static Layout.Builder base(LayoutWant want) {
        return Layout.newBuilder().setInode(want.getInode()).setChunkIndex(want.getChunkIndex());
    }

    private static Layout refusal(LayoutWant want, Errno errno) {
        return base(want).setErrno(errno.number()).build();
    }

    private Layout.Builder describe(Work work, LayoutWant want, ChunkResult answer, ChunkRow row) {
        ChunkRow origin = log.read(tables -> Copies.originOf(tables, row));
        if (row.origin() != null && origin == null) {
            // A truncation has deleted the copy since it was recorded. Its seal would never end.
            return refusal(want, Errno.EAGAIN).toBuilder();
        }
        Asker asker = work.asker;
        Hint hint = answer.hint();
        boolean writable =
                row.lastWriter() == (want.getShared() ? ChunkRow.SHARED : asker.session().value());
        if (writable) {
            formerWriters.onGranted(asker, new InodeId(want.getInode()), row);
        }
        int privileges =
                CapabilityPermissions.READ
                        | (work.maySeal(row) ? CapabilityPermissions.SEAL : 0)
                        | (writable ? CapabilityPermissions.WRITE : 0);
        ByteString capability =
                issuer.describe(
                        row,
                        origin,
                        asker.session().value(),
                        asker.certificate(),
                        hint,
                        privileges);
        Layout.Builder layout =
                base(want)
                        .setChunk(row.id().value())
                        .setEpoch(row.epoch())
                        .setOpen(row.opened())
                        .setCreatedEpoch(row.createdEpoch())
                        .setWrappedKey(ByteString.copyFrom(row.wrappedKey()))
                        .setKeyId(row.keyId())
                        .setPack(row.pack())
                        .setExpiresMs(issuer.serverTimeMs() + issuer.lifeMs(row, privileges))
                        .setReadOnly(!work.maySeal(row))
                        .setWritable(writable)
                        .setCopy(row.origin() != null)
                        .setCloneable(row.isFrozen() || want.getFreeze())
                        .setFrozen(
                                row.isFrozen()
                                        || want.getFreeze()
                                        || (!writable && isInSnapshot(want)));
        if ((row.opened() ? row.contents() : hint) instanceof Hint told) {
            layout.setHint(CapabilityIssuer.encode(told));
        }
        if (answer.before() != null) {
            layout.setBefore(RegisterCodec.encode(answer.before()));
        }
        long nowNs = clock.nanoTime();
        for (NodeId id : row.replicas().nodes()) {
            layout.addReplicas(replicaFor(asker, id, capability, nowNs));
        }
        return layout;
    }

    /**
     * Describes a replica for a session. A mount that can resume also knows the revocations, so it
     * is given the port of a revoked node, and finds the node again once that has a new
     * certificate.
     */
    private Replica replicaFor(Asker asker, NodeId id, ByteString capability, long nowNs) {
        Replica replica = nodes.describe(id, issuer.sign(id, capability), nowNs);
        return replica.getPort() == 0
                        && leases.isResumable(asker.session())
                        && nodes.node(id) instanceof NodeTable.Node node
                ? replica.toBuilder().setPort(node.row().port()).build()
                : replica;
    }

    private boolean isInSnapshot(LayoutWant want) {
        return log.read(
                tables ->
                        tables.snapshots()
                                .shares(new InodeId(want.getInode()), want.getChunkIndex()));
    }

    /** The table, for the hold of a snapshot. */
    public LayoutTable<?> table() {
        return table;
    }

    /** {@link LayoutTable#release}. */
    public void release(int volume, Collection<SessionId> yielded) {

        table.release(volume, yielded).forEach(this::goOn);
    }

    /** Called when a snapshot has been recorded, before its hold ends. */
    public void onSnapshot(int volume) {
        formerWriters.onSnapshot(volume, epochs.last());
    }

    /**
     * Handles the sealer's report that the chunk is OPEN. Completes with whether the epoch is still
     * current.
     */
    public CompletableFuture<Boolean> sealed(
            SessionId session, SessionPrivileges privileges, ChunkId chunk, long epoch) {
        boolean maySeal =
                !privileges.isUnprivileged()
                        || log.read(
                                tables ->
                                        tables.chunk(chunk) instanceof ChunkRow row
                                                && row.lastWriter() == session.value());
        if (!maySeal || !table.isSealer(session, chunk, epoch)) {
            ChunkRow row = log.read(tables -> tables.chunk(chunk));
            return CompletableFuture.completedFuture(
                    row != null && row.epoch() == epoch && row.opened());
        }
        return log.submit(new ChunkTransaction(new ChunkChange.Open(chunk, epoch)))
                .thenApplyAsync(
                        done -> {
                            table.onSealed(chunk, epoch);
                            return done.result().getFirst().isPresent();
                        },
                        executor);
    }

    /** {@link LayoutTable#beginChange}. */
    public boolean beginChange(ChunkRow row) {
        return table.beginChange(row);
    }

    /**
     * Allocates a fresh epoch for a change of the chunk's replica set. No session may use it yet.
     */
    public CompletableFuture<ChunkRow> drawForChange(ChunkRow row) {
        return synced(new ChunkChange.Fence(row.id(), epochs.draw()));
    }

    /**
     * Puts the new replica set into effect. The chunk is OPEN there in its current epoch, and a
     * copy no longer needs its origin.
     */
    public CompletableFuture<ChunkRow> commitChange(ChunkRow row, ReplicaSet to, Digest digest) {
        var sealed = WholeChunk.forReaders(row.id(), row.epoch(), digest);
        var change = new ChunkChange.ChangeReplicas(sealed, row.replicas(), to);
        return row.origin() == null
                ? synced(change)
                : synced(new ChunkChange.Open(row.id(), row.epoch()), change);
    }

    /** Fails with EAGAIN when the change came too late. */
    private CompletableFuture<ChunkRow> synced(ChunkChange... changes) {
        return log.submitSynced(new ChunkTransaction(List.of(changes)))
                .thenApply(
                        rows ->
                                rows.getLast()
                                        .orElseThrow(
                                                () ->
                                                        new FsException(
                                                                Errno.EAGAIN,
                                                                "the chunk has just changed")));
    }

    /** {@link LayoutTable#endChange}. */
    public void endChange(ChunkRow row) {
        table.endChange(row).forEach(this::goOn);
    }

    /** A writer returns leases. Records their hand-overs and trim bounds in one log record. */
    public void onWritten(
            SessionId writer, SessionPrivileges privileges, List<ReturnLeaseRequest> returns) {
        List<WholeChunk> given =
                returns.stream()
                        .flatMap(one -> one.getHandOversList().stream())
                        .limit(HAND_OVERS_MAX)
                        .map(RegisterCodec::decode)
                        .toList();
        List<ChunkChange> changes = new ArrayList<>(given.size() + returns.size());
        given.forEach(
                whole ->
                        changes.add(
                                new ChunkChange.HandOver(
                                        whole, writer.value(), !privileges.isUnprivileged())));
        for (ReturnLeaseRequest written : returns) {
            // Lower the trim bound only with a hand-over, so an idle holder costs no command.
            if (written.getTrimmed()
                    && written.getHandOversCount() > 0
                    && allows(
                            privileges,
                            new InodeId(written.getInode()),
                            SessionPermissions.Use.WRITE)) {
                changes.add(new ChunkChange.Trimmed(new InodeId(written.getInode())));
            }
        }
        if (!changes.isEmpty()) {
            // The log applies this immediately, on this thread. A later task would be too late for
            // an unprivileged reader whose request arrives in between.
            var _ =
                    log.submit(new ChunkTransaction(changes))
                            .thenAccept(done -> onHandedOver(given, done.result()));
        }
    }

    private void onHandedOver(List<WholeChunk> given, List<Optional<ChunkRow>> recorded) {
        for (int i = 0; i < given.size(); i++) {
            if (recorded.get(i).isPresent()) {
                table.onHandedOver(given.get(i));
            }
        }
    }

    /** Runs the periodic work: timeouts, former writers and parked requests. */
    public void tick() {
        table.onTick(clock.nanoTime());
        formerWriters.tick();
        resumeParked();
    }

    /** Retries the requests that wait until their session has reclaimed its leases. */
    public void resumeParked() {
        List<Work> waiting = parked;
        parked = new ArrayList<>();
        for (Work work : waiting) {
            if (leases.isOpen(work.session())) {
                begin(work);
            } else {
                work.reply.completeExceptionally(
                        new RpcException(RpcStatus.SESSION_GONE, "the session is over"));
            }
        }
    }
}
