package org.keelfs.it.sim;

import java.util.ArrayDeque;
import java.util.List;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.keelfs.base.Invariant;
import org.keelfs.lease.LeaseMode;
import org.keelfs.metadata.lease.table.LeaseEffects;
import org.keelfs.metadata.lease.table.LeaseNeed;
import org.keelfs.metadata.lease.table.LeaseReturn;
import org.keelfs.metadata.lease.table.LeaseState;
import org.keelfs.metadata.lease.table.LeaseTable;
import org.keelfs.metadata.lease.table.LeaseTableConfig;
import org.keelfs.model.InodeId;
import org.keelfs.model.Leasable;
import org.keelfs.model.SessionId;

/** Drives the lease table of the simulated metadata server. All leases are on one file. */
final class SimLeases implements LeaseEffects {
    private static final long RECALL_AGAIN_NS = 15_000;

    /** Margin on the server's side of a lease's term. */
    private static final long MARGIN_NS = 5_000;

    /** An unresponsive session that blocks no other session is kept for the whole run. */
    private static final long ABANDON_NS = 1_000_000_000L;

    private final SimCluster cluster;
    private final InodeId file;
    private final Port port;
    private final LeaseTable table;
    private final ArrayDeque<Runnable> effects = new ArrayDeque<>();
    private final TreeMap<Long, Waiter> waiting = new TreeMap<>();
    private long lastToken;
    private long dueNs = Long.MAX_VALUE;
    private boolean draining;

    /** The services that the leases need from the rest of the server. */
    interface Port {
        /** Records that the session is over, then runs {@code done}. */
        void evict(SessionId session, Runnable done);
    }

    private record Waiter(BiConsumer<Long, LeaseState> granted, Runnable refused) {}

    SimLeases(SimCluster cluster, InodeId file, Port port, LongSupplier lastEpoch) {
        this.cluster = cluster;
        this.file = file;
        this.port = port;
        var options = cluster.options;
        this.table =
                new LeaseTable(
                        new LeaseTableConfig(
                                options.termNs,
                                MARGIN_NS,
                                options.recallNs,
                                ABANDON_NS,
                                RECALL_AGAIN_NS,
                                100,
                                1_000,
                                1L << 60),
                        0,
                        lastEpoch);
    }

    LeaseTable table() {
        return table;
    }

    private long nowNs() {
        return cluster.scheduler.nowNs();
    }

    /** Handles a heartbeat. Returns false if the session has ended. */
    boolean renew(SessionId session) {
        boolean alive = table.onRenew(session, 0, true, nowNs(), this);
        drain();
        return alive;
    }

    /** A successor says that the session is dead. */
    void evict(SessionId session) {
        table.onEvict(session, "its client crashed", nowNs(), this);
        drain();
    }

    /** Replies with the lease, which is NONE when the session is over. */
    void acquire(SessionId session, LeaseMode mode, Consumer<LeaseState> reply) {
        var none = new LeaseState(file, LeaseMode.NONE, 0, 0);
        var need = mode == LeaseMode.WRITE ? LeaseNeed.write(file) : LeaseNeed.read(file);
        request(session, need, (_, lease) -> reply.accept(lease), () -> reply.accept(none));
    }

    void giveBack(SessionId session, LeaseReturn how) {
        var _ = table.onReturn(session, file, how, nowNs(), this);
        drain();
    }

    /**
     * Runs a command while no other session has a lease.
     *
     * @param command ends by running its argument
     */
    void alone(SessionId session, Consumer<Runnable> command, Runnable refused) {
        request(
                session,
                LeaseNeed.clear(file),
                (token, _) ->
                        command.accept(
                                () -> {
                                    table.onApplied(token, nowNs(), this);
                                    drain();
                                }),
                refused);
    }

    private void request(
            SessionId session,
            LeaseNeed need,
            BiConsumer<Long, LeaseState> granted,
            Runnable refused) {
        long token = ++lastToken;
        waiting.put(token, new Waiter(granted, refused));
        table.onRequest(token, session, List.of(need), nowNs(), this);
        drain();
    }

    @Override
    public void recall(SessionId holder, Leasable object, long generation, LeaseMode keep) {
        var client = cluster.clientOf(holder);
        if (client != null) {
            cluster.network.sendInOrder(
                    SimMetadata.ENDPOINT,
                    client.endpoint(),
                    () -> client.onRecall(holder, generation));
        }
    }

    @Override
    public void granted(long token, List<LeaseState> leases) {
        var lease = leases.getFirst();
        effects.add(() -> waiter(token).granted.accept(token, lease));
    }

    @Override
    public void refused(long token) {
        effects.add(() -> waiter(token).refused.run());
    }

    private Waiter waiter(long token) {
        var waiter = waiting.remove(token);
        Invariant.check(waiter != null, "request %d is answered once", token);
        return waiter;
    }

    @Override
    public void evict(SessionId session, String why) {
        cluster.trace("metadata evicts %s: %s", session, why);
        port.evict(
                session,
                () -> {
                    table.onEvicted(session, nowNs(), this);
                    drain();
                });
    }

    /** Runs the table's effects in order, and schedules its next tick. */
    private void drain() {
        if (draining) {
            return;
        }
        draining = true;
        for (var next = effects.poll(); next != null; next = effects.poll()) {
            next.run();
        }
        draining = false;
        long due = table.nextDeadlineNs();
        if (due < dueNs) {
            dueNs = due;
            cluster.scheduler.after(due - nowNs(), SimMetadata.ENDPOINT, () -> tick(due));
        }
    }

    private void tick(long due) {
        if (due == dueNs) {
            dueNs = Long.MAX_VALUE;
            table.onTick(nowNs(), this);
            drain();
        }
    }
}
