package org.keelfs.it.sim;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.it.check.SectorAccess;
import org.keelfs.lease.LeaseMode;
import org.keelfs.metadata.lease.table.LeaseState;
import org.keelfs.model.NodeId;
import org.keelfs.model.SessionId;
import org.keelfs.register.ChunkGrant.Mode;
import org.keelfs.register.ChunkSession;
import org.keelfs.register.CounterSource;
import org.keelfs.register.ReadRound;
import org.keelfs.register.Round;

/**
 * A simulated mount. It acquires leases, opens the chunk and runs a workload, and uses the
 * production state machines for all requests to nodes. Its operations are implemented in {@link
 * SimIo}. On a shared device, the client is either a host ({@link SimSharedChunk}) or a mount that
 * reads and takes snapshots ({@link SimDeviceMount}).
 */
final class SimClient {
    static final int FIRST_ENDPOINT = 1000;

    private static final long ASK_AGAIN_NS = 8_000;

    final int index;
    final SimCluster cluster;
    final SimPackReader packReader;
    private final SimSnapshotReader snapshotReader;
    private final SimIo io;
    private final SimOpener opener;
    private final ArrayDeque<SimOperation> pending = new ArrayDeque<>();
    private final List<SimOperation> running = new ArrayList<>();

    /** One for each chunk; empty for a mount. */
    private final List<SimSharedChunk> hosted = new ArrayList<>();

    private @Nullable SimDeviceMount deviceMount;
    private CounterSource counters;
    private SessionId session;
    private int incarnation;
    private long frozenUntilNs;
    private int left;
    private int threads;

    private @Nullable Mode mode;
    private long grant;
    private long validUntilNs;
    private boolean acquiring;
    private boolean leaving;
    private boolean returning;
    private boolean drainDue;

    /** Times that this client has given up all epochs in which it writes. */
    private long yields;

    private record Granted(LeaseState lease, long version, @Nullable SimLayout layout) {}

    SimClient(int index, SimCluster cluster) {
        this.index = index;
        this.cluster = cluster;
        this.session = cluster.newSession();
        this.counters = cluster.rules.counters();
        this.left = cluster.options.operationsPerClient;
        this.packReader = new SimPackReader(this, cluster.metadata.file());
        this.snapshotReader = new SimSnapshotReader(this);
        this.io = new SimIo(this);
        this.opener = new SimOpener(this);
    }

    int endpoint() {
        return FIRST_ENDPOINT + index;
    }

    SessionId session() {
        return session;
    }

    @Nullable Mode mode() {
        return mode;
    }

    SimOpener opener() {
        return opener;
    }

    CounterSource counters() {
        return counters;
    }

    long grant() {
        return grant;
    }

    int left() {
        return left + running.size() + pending.size();
    }

    boolean finished() {
        return left == 0
                && running.isEmpty()
                && pending.isEmpty()
                && threads == 0
                && snapshotReader.finished();
    }

    boolean isHost() {
        return cluster.options.shared && !(cluster.options.mounted && index == 0);
    }

    void start() {
        hosted.clear();
        for (int chunk = 0; isHost() && chunk < cluster.options.chunks; chunk++) {
            hosted.add(new SimSharedChunk(this, chunk));
        }
        deviceMount = cluster.options.shared && !isHost() ? new SimDeviceMount(this) : null;
        for (int i = 0; i < cluster.options.threadsPerClient; i++) {
            threads++;
            think();
        }
        heartbeat(incarnation);
        snapshotReader.start();
    }

    // ---- running, paused or dead ----

    /** Delivers events to the present process of this client, but not to a later one. */
    Consumer<Runnable> gate() {
        int in = incarnation;
        return action -> pass(in, action);
    }

    private void pass(int in, Runnable action) {
        if (in != incarnation) {
            return;
        }
        long now = cluster.scheduler.nowNs();
        if (frozenUntilNs > now) {
            cluster.scheduler.after(frozenUntilNs - now, endpoint(), () -> pass(in, action));
        } else {
            action.run();
        }
    }

    void freeze(long forNs) {
        cluster.trace("client %d freezes", index);
        frozenUntilNs = cluster.scheduler.nowNs() + forNs;
    }

    void thaw() {
        frozenUntilNs = Math.min(frozenUntilNs, cluster.scheduler.nowNs() + 1);
    }

    /**
     * kill -9: running operations have an unknown outcome. The next process asks the server to
     * evict the old session.
     */
    void crash() {
        cluster.trace("client %d crashes", index);
        incarnation++;
        frozenUntilNs = 0;
        for (SimOperation operation : running) {
            operation.entries.forEach(cluster.history::unknown);
        }
        for (SimOperation operation : pending) {
            operation.entries.forEach(cluster.history::unknown);
        }
        running.clear();
        pending.clear();
        io.restart();
        drainDue = false;
        catchingUp.clear();
        var dead = session;
        newSession();
        counters = cluster.rules.counters();
        cluster.network.sendInOrder(
                endpoint(), SimMetadata.ENDPOINT, () -> cluster.metadata.leases().evict(dead));
        threads = 0;
        start();
    }

    /** At the end of the run, marks the outcome of running operations as unknown. */
    void abandon() {
        running.forEach(o -> o.entries.forEach(cluster.history::unknown));
    }

    private void newSession() {
        yields += cluster.rules.yieldsWithItsSession() ? 1 : 0;
        session = cluster.newSession();
        cluster.trace("client %d is %s", index, session);
        mode = null;
        opener.restart();
        acquiring = false;
        leaving = false;
        returning = false;
        io.forget();
        for (SimOperation operation : List.copyOf(running)) {
            if (operation.kind.isExclusive()) {
                end(operation); // its reply would be for the old session
            }
        }
    }

    /**
     * Sends a request to the metadata server. The request and the reply are retransmitted until
     * they arrive.
     */
    <A> void ask(Consumer<Consumer<A>> question, Consumer<A> answer) {
        var asked = session;
        askInAnySession(
                question,
                a -> {
                    if (asked.equals(session)) {
                        answer.accept(a);
                    }
                });
    }

    /**
     * Sends a request to the metadata server, and accepts the reply even if the client has another
     * session by then.
     */
    <A> void askInAnySession(Consumer<Consumer<A>> question, Consumer<A> answer) {
        var gate = gate();
        cluster.network.<A>ask(
                endpoint(),
                SimMetadata.ENDPOINT,
                question,
                a -> gate.accept(() -> answer.accept(a)));
    }

    /** One round of a host, with the capability of this layout. */
    <O> void run(SimLayout layout, Round<O> round, Consumer<O> done) {
        var membership = layout.membership(null, true);
        new RoundRunner<>(cluster, endpoint(), gate(), _ -> membership, round, done).start();
    }

    /** One round with the nodes. */
    <O> RoundRunner<O> run(Round<O> round, @Nullable ChunkSession of, Consumer<O> done) {
        var runner = prepare(round, of, done);
        runner.start();
        return runner;
    }

    <O> RoundRunner<O> prepare(Round<O> round, @Nullable ChunkSession of, Consumer<O> done) {
        var membership = opener.membership(of);
        return new RoundRunner<>(cluster, endpoint(), gate(), _ -> membership, round, done);
    }

    SimFragments fragments() {
        return new SimFragments(cluster, endpoint(), gate());
    }

    void later(long delayNs, Runnable action) {
        var gate = gate();
        cluster.scheduler.after(delayNs, endpoint(), () -> gate.accept(action));
    }

    private void heartbeat(int in) {
        if (in != incarnation || (cluster.healed() && finished())) {
            return;
        }
        long sent = cluster.scheduler.nowNs();
        var asked = session;
        cluster.network.send(
                endpoint(),
                SimMetadata.ENDPOINT,
                () -> {
                    boolean renewed = cluster.metadata.leases().renew(asked);
                    cluster.network.send(
                            SimMetadata.ENDPOINT,
                            endpoint(),
                            () -> pass(in, () -> onRenewal(asked, sent, renewed)));
                });
        cluster.scheduler.after(
                cluster.options.termNs / 3, endpoint(), () -> pass(in, () -> heartbeat(in)));
    }

    private void onRenewal(SessionId asked, long sentNs, boolean renewed) {
        if (asked.equals(session) && renewed) {
            validUntilNs = Math.max(validUntilNs, sentNs + cluster.options.termNs);
        } else if (asked.equals(session)) {
            newSession();
            drain();
        }
    }

    /** Whether the lease is still valid, so that a result may rely on the lease alone. */
    boolean leaseIsValid() {
        return cluster.scheduler.nowNs() < validUntilNs;
    }

    /** The lease of a read that begins now in this session of the chunk. */
    ReadRound.ReadLease readLease(ChunkSession of) {

        return cluster.rules.readLease(
                () -> mode != null && !leaving && leaseIsValid() && of.equals(opener.chunk()));
    }

    // ---- snapshots of the volume ----

    /** Replies to YIELD at once. Writes in flight continue. */
    void onYield(SessionId asked, Consumer<SessionId> reply) {
        gate().accept(
                        () -> {
                            if (asked.equals(session)) {
                                cluster.trace("client %d yields", index);
                                yields++;
                                reply.accept(asked);
                            }
                        });
    }

    long yields() {
        return yields;
    }

    /** Whether a writer's layout with this {@link SimRules#yieldsBefore} is void. */
    boolean hasYielded(long yieldsBefore) {
        return cluster.rules.isYielded(yieldsBefore, yields);
    }

    /** The bytes of a write are sent in this epoch. */
    void onSent(SimOperation write, long epoch) {
        write.entries.forEach(entry -> cluster.history.sent(entry, epoch));
        if (!cluster.metadata.leases().table().isOpen(session)) {
            write.entries.forEach(cluster.history::sentAfterEviction);
        }
    }

    // ---- workload ----

    private void think() {
        later(cluster.scheduler.between(0, cluster.options.thinkNs), this::nextOperation);
    }

    private void nextOperation() {
        if (left == 0) {
            threads--;
            return;
        }
        left--;
        var operation = Workload.next(cluster, isHost());
        int first = operation.chunk * cluster.options.sectors + operation.run.first();
        for (int sector = first; sector < first + operation.run.count(); sector++) {
            switch (operation.kind) {
                case READ -> operation.entries.add(cluster.history.invokeRead(index, sector));
                case WRITE, TRIM, TRUNCATE ->
                        operation.entries.add(
                                cluster.history.invokeWrite(index, sector, operation.value));
                case CLONE, PACK -> {}
            }
        }
        cluster.trace("client %d begins %s", index, operation);
        if (isHost()) {
            running.add(operation);
            hosted.get(operation.chunk).begin(operation);
        } else {
            attempt(operation);
        }
    }

    /** Gets the lease and the chunk that the operation needs, then runs it. */
    void attempt(SimOperation operation) {
        if (++operation.attempts > SimIo.ATTEMPTS_MAX) {
            end(operation);
            return;
        }
        boolean alone =
                operation.kind.isExclusive()
                        ? running.isEmpty()
                        : running.stream().noneMatch(o -> o.kind.isExclusive());
        if (acquiring || opener.isOpening() || leaving || returning || !alone) {
            pending.add(operation);
        } else if (mode == null) {
            pending.add(operation);
            acquire(needed(operation));
        } else if (mode == Mode.READ && needed(operation) == Mode.WRITE) {
            pending.add(operation);
            leave();
        } else if (deviceMount == null || !deviceMount.answersFromCache(operation)) {
            attemptUnderLease(operation);
        }
    }

    private void attemptUnderLease(SimOperation operation) {
        if (opener.isNeeded(operation)) {
            pending.add(operation);
            opener.open();
        } else if (operation.kind == SimOperation.Kind.READ
                && cluster.options.chunksEnd()
                && !leaseIsValid()) {
            again(operation); // Another session may have the file in another chunk.
        } else if (deviceMount != null && operation.kind == SimOperation.Kind.CLONE) {
            running.add(operation);
            deviceMount.snapshot(operation);
        } else {
            running.add(operation);
            io.begin(operation, opener.isAbsent());
        }
    }

    private Mode needed(SimOperation operation) {
        boolean reads =
                operation.kind == SimOperation.Kind.READ
                        || operation.kind == SimOperation.Kind.PACK;
        return reads ? Mode.READ : Mode.WRITE;
    }

    /** Whether a waiting operation needs the chunk for writing. */
    boolean wantsToStore() {
        return mode == Mode.WRITE && pending.stream().anyMatch(o -> o.kind.stores());
    }

    /** Tries all waiting operations anew. */
    private void drain() {
        var waiting = List.copyOf(pending);
        pending.clear();
        for (SimOperation operation : waiting) {
            operation.attempts--; // waiting does not count as an attempt
            attempt(operation);
        }
    }

    /** Schedules a retry after an attempt that produced no result. */
    void again(SimOperation operation) {
        running.remove(operation);
        if (operation.ended) {
            return;
        }
        pending.add(operation);
        maybeReturn();
        if (!drainDue) {
            drainDue = true;
            later(
                    ASK_AGAIN_NS,
                    () -> {
                        drainDue = false;
                        drain();
                    });
        }
    }

    /** Completes a read with one value per sector. */
    void answer(SimOperation read, List<Long> values) {
        for (int i = 0; i < values.size(); i++) {
            cluster.history.done(read.entries.get(i), values.get(i));
        }
        if (deviceMount != null) {
            deviceMount.onRead(read, values);
        }
        end(read);
    }

    /** The write is done. */
    void done(SimOperation write) {
        write.entries.forEach(cluster.history::done);
        end(write);
    }

    /** Ends an operation. If it has no result, its outcome is unknown. */
    void end(SimOperation operation) {
        running.remove(operation);
        if (operation.ended) {
            return;
        }
        operation.ended = true;
        for (SectorAccess entry : operation.entries) {
            cluster.history.unknown(entry);
        }
        cluster.trace("client %d ends %s: %s", index, operation, operation.entries);
        think();
        if (cluster.scheduler.chance(15)) {
            leave();
        }
        maybeReturn();
        if (!leaving) {
            drain();
        }
    }

    // ---- leases ----

    private void acquire(Mode wanted) {
        acquiring = true;
        var asked = session;
        var lease = wanted == Mode.WRITE ? LeaseMode.WRITE : LeaseMode.READ;
        var metadata = cluster.metadata;
        this.<Granted>ask(
                reply ->
                        metadata.leases()
                                .acquire(
                                        asked,
                                        lease,
                                        got ->
                                                reply.accept(
                                                        new Granted(
                                                                got,
                                                                metadata.device().version(),
                                                                cluster.options.layoutsWithGrants
                                                                        ? metadata.layoutWithGrant(
                                                                                asked)
                                                                        : null))),
                answer -> {
                    var granted = answer.lease;
                    acquiring = false;
                    if (granted.mode() == LeaseMode.NONE) {
                        newSession();
                        drain();
                    } else {
                        mode = wanted;
                        grant = granted.generation();
                        opener.onEpoch(granted.since());
                        opener.onGranted(answer.layout);
                        if (deviceMount != null) {
                            deviceMount.onGranted(answer.version);
                        }
                        serve();
                    }
                });
    }

    /** The server says that there is no lease. */
    void loseLease() {
        mode = null;
    }

    void onRecall(SessionId recalled, long recalledGrant) {
        var gate = gate();
        gate.accept(
                () -> {
                    if (recalled.equals(session) && recalledGrant == grant && mode != null) {
                        leave();
                    }
                });
    }

    /** Accepts no new user of the lease, and returns the lease after its last user. */
    void leave() {
        if (mode != null && !leaving) {
            leaving = true;
            maybeReturn();
        }
    }

    private void maybeReturn() {
        if (!leaving || returning || opener.isOpening() || acquiring || !running.isEmpty()) {
            return;
        }
        returning = true;
        giveBack();
    }

    private void giveBack() {
        var of = opener.chunk();
        var whole =
                of != null && cluster.scheduler.chance(cluster.options.hints)
                        ? of.handOver()
                        : null;
        boolean inDoubt = of != null && of.inDoubt();
        var from = session;
        long returned = grant;
        cluster.trace("client %d returns %s, whole %s, in doubt %s", index, mode, whole, inDoubt);
        cluster.network.sendInOrder(
                endpoint(),
                SimMetadata.ENDPOINT,
                () -> cluster.metadata.giveBack(from, returned, inDoubt, whole));
        mode = null;
        opener.forget();
        io.forget();
        leaving = false;
        returning = false;
        drain();
    }

    /**
     * Lets waiting calls use the lease once, even after a recall, because otherwise no client would
     * make progress.
     */
    void serve() {
        boolean recalled = leaving;
        leaving = false;
        drain();
        if (recalled) {
            leave();
        }
    }

    /** The lagging replicas that are being brought up to date in the background. */
    final TreeSet<NodeId> catchingUp = new TreeSet<>();

    @Override
    public String toString() {
        return "client %d: mode %s, chunk %s, running %s, pending %s, left %d, threads %d%s%s%s%s"
                .formatted(
                        index,
                        mode,
                        opener.chunk() == null ? null : opener.chunk().grant(),
                        running,
                        pending,
                        left,
                        threads,
                        acquiring ? ", acquiring" : "",
                        opener.isOpening() ? ", opening" : "",
                        leaving ? ", leaving" : "",
                        returning ? ", returning" : "");
    }
}
