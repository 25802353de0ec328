package org.keelfs.metadata.lease;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Clock;
import org.keelfs.lease.LeaseMode;
import org.keelfs.metadata.lease.table.LeaseEffects;
import org.keelfs.metadata.lease.table.LeaseNeed;
import org.keelfs.metadata.lease.table.LeaseReturn;
import org.keelfs.metadata.lease.table.LeaseState;
import org.keelfs.metadata.lease.table.LeaseTable;
import org.keelfs.model.InodeId;
import org.keelfs.model.Leasable;
import org.keelfs.model.SessionId;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.schema.SessionRow;

/**
 * Connects the lease table, which does no I/O, to the metadata server. It passes each input to the
 * table with the current time, and then carries out the resulting effects in order: resuming
 * waiting requests, sending recalls, and recording suspensions and evictions. Confined to the
 * service's executor.
 */
public final class LeaseDriver implements LeaseEffects {
    /** Maximum number of entries in {@link #limitedWrites}, at about 100 bytes each. */
    private static final int LIMITED_WRITES_MAX = 20_000;

    /** The caller of a request, which continues when the needs are met. */
    public interface Waiter {
        /**
         * @param token for {@link LeaseDriver#applied}. The waiter must call it when the needs were
         *     RECALL_OTHERS or RECALL_WRITER.
         * @param leases one for each need, in the same order
         */
        void granted(long token, List<LeaseState> leases);

        /** Called if the session has ended. */
        void refused();

        /** Whether the caller has stopped waiting for the reply. */
        boolean isOver(long nowNs);

        /** Called if the wait ended before the needs were met. */
        void expired();
    }

    /** A waiter for the caller of an RPC. */
    public interface CallWaiter extends Waiter {
        /** The call whose deadline limits the wait. */
        RpcRequest call();

        @Override
        default boolean isOver(long nowNs) {
            return call().isCancelled() || nowNs - call().deadlineNs() >= 0;
        }

        @Override
        default void expired() {
            call().fail(RpcStatus.DEADLINE, "other sessions did not return their leases in time");
        }
    }

    /** Actions that the rest of the server carries out for the leases. */
    public interface Port {
        /** Sends recalls to a session, if it is connected. */
        void recall(SessionId holder, List<Recalled> recalls);

        /** Records that the session is over, then runs {@code done} on the service's executor. */
        void evict(SessionId session, String why, Runnable done);

        /**
         * Records that the session is suspended, then runs {@code done} on the service's executor.
         */
        void suspend(SessionId session, String why, Consumer<RecordedSuspension> done);

        /** See {@link LeaseEffects#excuses}. */
        default boolean excuses(
                SessionId session, InodeId inode, boolean progressed, long waitedNs) {
            return progressed;
        }
    }

    /** The epoch and incarnation of a recorded suspension, for {@link LeaseTable#onSuspended}. */
    public record RecordedSuspension(long epoch, long incarnation) {}

    /** One recall. */
    public record Recalled(Leasable object, long generation, LeaseMode keep) {}

    private record HeldBy(SessionId session, Leasable object) {}

    /**
     * If two ticks are further apart than this, no session is considered unresponsive for the same
     * length of time afterwards. Mounts renew their sessions more often than that. A shorter pause
     * leaves enough of the lease term.
     */
    private static final long STOOD_STILL_NS = 4_000_000_000L;

    /** Heap bytes used by one need of a waiting request. */
    private static final int NEED_BYTES = 400;

    private final LeaseTable table;

    /**
     * For recently written files, the generation of the last WRITE lease of an unprivileged
     * session.
     */
    private final LinkedHashMap<InodeId, Long> limitedWrites = new LinkedHashMap<>();

    /** Upper bound of that generation for all files that are not in {@link #limitedWrites}. */
    private long forgottenLimitedWrite;

    private final Clock clock;
    private final Port port;
    private final Neighbours neighbours;
    private final SharedDirectories sharedDirectories;
    private final DirectFiles directFiles;
    private final UnsyncedNames unsyncedNames = new UnsyncedNames();
    private final Executor executor;
    private final Map<Long, Waiter> pending = new HashMap<>();
    private final ArrayDeque<Runnable> effects = new ArrayDeque<>();
    private final Map<SessionId, List<Recalled>> recalls = new LinkedHashMap<>();
    private final Map<HeldBy, List<Recalled>> withheld = new HashMap<>();
    private long lastToken;
    private long recallCount;
    private boolean draining;
    private long tickedNs;

    /** No session is considered unresponsive before this time. */
    private long judgesFromNs;

    /**
     * @param executor of the service; a new task runs after the current one
     */
    public LeaseDriver(
            LeaseTable table, Clock clock, Port port, Neighbours neighbours, Executor executor) {

        this.neighbours = neighbours;
        this.executor = executor;
        this.table = table;

        this.clock = clock;
        this.port = port;
        this.sharedDirectories = new SharedDirectories(clock);
        this.directFiles = new DirectFiles(table, clock);
        this.tickedNs = clock.nanoTime();
        this.judgesFromNs = tickedNs;
    }

    /** Requests leases, or the recalls that a command needs. The waiter is called now or later. */
    public void request(SessionId session, List<LeaseNeed> needs, Waiter waiter) {
        if (needs.size() > 1 && waiter instanceof CallWaiter caller) {
            caller.call().reserve((long) needs.size() * NEED_BYTES);
        }
        if (needs.size() == 1 && needs.getFirst().inode().isSnapshotDirectory()) {
            // This directory has no leases, so that no snapshot waits for a recall.
            waiter.granted(0, List.of(LeaseState.none(needs.getFirst().inode())));
            return;
        }
        long token = ++lastToken;
        pending.put(token, waiter);
        long nowNs = clock.nanoTime();
        table.onRequest(token, session, needs, nowNs, this);
        drain();
        if (pending.containsKey(token)) {

            for (LeaseNeed need : needs) {
                neighbours
                        .onWait(session, need, nowNs)
                        .forEach(next -> table.onExpected(session, next, nowNs, this));
            }
        }
    }

    public SharedDirectories sharedDirectories() {
        return sharedDirectories;
    }

    public DirectFiles directFiles() {
        return directFiles;
    }

    public UnsyncedNames unsyncedNames() {
        return unsyncedNames;
    }

    /** See {@link Neighbours#isWalking}. */
    public boolean isWalking(SessionId session) {
        return neighbours.isWalking(session, clock.nanoTime());
    }

    /** Signals that the command of this request no longer needs to block other sessions. */
    public void applied(long token) {
        table.onApplied(token, clock.nanoTime(), this);
        drain();
    }

    /**
     * Holds back the recalls of a lease whose grant is sent in a later task, because they would
     * overtake it. The caller must run the result after that reply.
     */
    public Runnable withholdRecalls(SessionId session, InodeId inode) {
        var lease = new HeldBy(session, inode);
        List<Recalled> late = new ArrayList<>();
        withheld.put(lease, late);
        return () -> {
            withheld.remove(lease);
            late.forEach(recall -> sendLater(session, recall));
        };
    }

    /** Whether {@link #withholdRecalls} is in effect, and so must not be called again. */
    public boolean isWithholding(SessionId session, InodeId inode) {
        return withheld.containsKey(new HeldBy(session, inode));
    }

    /** Grants a lease without waiting, or returns null. */
    public @Nullable LeaseState tryGrant(SessionId session, InodeId inode, LeaseMode mode) {
        LeaseState state =
                inode.isSnapshotDirectory()
                        ? LeaseState.none(inode)
                        : table.tryGrant(session, inode, mode);
        drain();
        return state;
    }

    /**
     * Grants WRITE on an inode that the session has just created. Returns null if the session has
     * ended.
     */
    public @Nullable LeaseState grantMade(SessionId session, InodeId inode) {
        LeaseState state = table.onMade(session, inode, clock.nanoTime(), this);
        drain();
        return state;
    }

    /**
     * Grants a lease that the session held before the restart. Returns null if the lease is lost.
     */
    public @Nullable LeaseState reclaim(SessionId session, InodeId inode, LeaseMode mode) {
        LeaseState state = table.onReclaim(session, inode, mode, clock.nanoTime(), this);
        drain();
        return state;
    }

    /**
     * Evicts the untrusted sessions that have reclaimed a conflicting lease. Their leases on the
     * inode are released immediately.
     */
    public void evictAgainst(
            SessionId session, InodeId inode, LeaseMode mode, Predicate<SessionId> mayLie) {
        if (!table.isReclaiming(session)) {
            return;
        }
        for (SessionId holder : table.against(session, inode, mode)) {
            if (mayLie.test(holder)) {
                drop(holder, inode);
                evictNow(holder, "it has reclaimed the lease of another session");
            }
        }
    }

    public LeaseState giveBack(SessionId session, InodeId inode, LeaseReturn how) {
        LeaseState left = table.onReturn(session, inode, how, clock.nanoTime(), this);
        drain();
        return left;
    }

    /**
     * Releases the session's lease on a deleted inode, without a recall. A lease in a snapshot
     * stays, because it keeps the slot from being reused while the mount has cached the inode.
     */
    public void drop(SessionId session, InodeId inode) {
        if (inode.isInSnapshot()) {
            return;
        }
        long generation = held(session, inode).generation();
        var _ = giveBack(session, inode, new LeaseReturn(generation, LeaseMode.NONE, false));
    }

    /** Whether mounts should not cache the inode in handles that they open now. */
    public boolean isContended(InodeId inode) {
        return table.isContended(inode, clock.nanoTime());
    }

    /**
     * Returns {@link LeaseTable#certainSince} for one file, allowing for writes by unprivileged
     * sessions.
     */
    public long certainSince(InodeId inode) {
        return Math.max(
                table.certainSince(), limitedWrites.getOrDefault(inode, forgottenLimitedWrite));
    }

    /**
     * Notes that an unprivileged session has returned WRITE. It may have changed data without
     * changing the version, so older caches of the file are invalid.
     */
    public void onLimitedWrite(InodeId inode, long generation) {
        limitedWrites.putLast(inode, generation);
        if (limitedWrites.size() > LIMITED_WRITES_MAX) {
            forgottenLimitedWrite =
                    Math.max(forgottenLimitedWrite, limitedWrites.pollFirstEntry().getValue());
        }
    }

    public LeaseState held(SessionId session, InodeId inode) {
        return table.held(session, inode);
    }

    public boolean isOpen(SessionId session) {
        return table.isOpen(session);
    }

    /** The table, for queries and for inputs without effects. */
    public LeaseTable table() {
        return table;
    }

    /** See {@link LeaseTable#onBeginResume}. */
    public void beginResume(SessionId session, List<LeaseNeed> needs, CallWaiter waiter) {
        waiter.call().reserve((long) needs.size() * NEED_BYTES);
        pending.put(++lastToken, waiter);
        table.onBeginResume(lastToken, session, needs, clock.nanoTime(), this);
        drain();
    }

    public void open(SessionId session) {
        table.onOpen(session, clock.nanoTime());
    }

    /** Restores the sessions that are recorded as open when the server starts. */
    public void restart(List<SessionRow> onRecord) {
        var termsNs = new LinkedHashMap<SessionId, Long>();
        onRecord.forEach(row -> termsNs.put(row.id(), row.leaseTermMs() * 1_000_000L));
        table.onRestart(termsNs, clock.nanoTime());
        for (SessionRow row : onRecord) {
            if (row.privileges().isUnprivileged()) {
                table.markUnprivileged(row.id());
            }
            if (row.suspension().allowed()) {
                table.allowSuspension(row.id(), row.suspension().epoch());
            }
            if (row.isSuspended()) {
                long ageNs = Math.max(0, clock.wallNs() - row.suspension().sinceMs() * 1_000_000);
                table.onSuspended(
                        row.id(), row.suspension().epoch(), 0, ageNs, clock.nanoTime(), this);
            }
        }
    }

    /** Renews a session. Returns false if the session has ended. */
    public boolean renew(SessionId session, long progress, boolean reclaimed) {
        boolean alive = table.onRenew(session, progress, reclaimed, clock.nanoTime(), this);
        drain();
        return alive;
    }

    public void reconnected(SessionId session) {
        table.onReconnect(session, clock.nanoTime(), this);
        drain();
    }

    public void close(SessionId session) {
        table.onClose(session, clock.nanoTime(), this);
        drain();
    }

    /** See {@link LeaseTable#recall}. */
    public List<InodeId> recall(SessionId session, Predicate<InodeId> matches) {
        List<InodeId> found = table.recall(session, matches, clock.nanoTime(), this);
        drain();
        return found;
    }

    public void evictNow(SessionId session, String why) {
        table.onEvict(session, why, clock.nanoTime(), this);
        drain();
    }

    /**
     * Handles the deadlines of the table and of waiting calls.
     *
     * @param callDelayNs how long the oldest call has waited before it reaches the services
     */
    public void tick(long callDelayNs) {
        long now = clock.nanoTime();
        if (now - tickedNs > STOOD_STILL_NS) {
            // This server was paused or busy, so renewals that arrived during the pause are still
            // unread.
            judgesFromNs = now + STOOD_STILL_NS;
        }
        tickedNs = now;

        for (Map.Entry<Long, Waiter> entry : List.copyOf(pending.entrySet())) {
            if (entry.getValue().isOver(now) && pending.remove(entry.getKey()) != null) {
                table.onCancel(entry.getKey(), now, this);
                entry.getValue().expired();
                // The table may have granted the next request. Its waiter must be told even if it
                // has expired too, because only the waiter releases the inodes of a command.
                drain();
            }
        }
        directFiles.tick(file -> table.recallDirect(file, now, this));
        if (now >= judgesFromNs && now >= table.nextDeadlineNs()) {
            table.onTick(now, now - callDelayNs, this);
        }
        drain();
    }

    /** See {@link LeaseTable#invariants}. */
    public void invariants() {
        table.invariants();
    }

    /** Refuses a call that would acquire more leases while too many have not been returned. */
    public void requireCapacity() {
        if (table.isFull()) {
            throw new RpcException(RpcStatus.BUSY, "mounts have yet to return recalled leases");
        }
    }

    /** Recalls of inodes since the start. */
    public long recallCount() {
        return recallCount;
    }

    // ---- effects ----

    @Override
    public void recall(SessionId holder, Leasable object, long generation, LeaseMode keep) {
        recallCount += object instanceof InodeId ? 1 : 0;
        sendLater(holder, new Recalled(object, generation, keep));
    }

    private void sendLater(SessionId holder, Recalled recall) {
        if (recalls.isEmpty()) {
            // Recalls are sent after the replies of the current task, because one of those replies
            // may grant the recalled lease.
            executor.execute(this::sendRecalls);
        }
        recalls.computeIfAbsent(holder, _ -> new ArrayList<>()).add(recall);
    }

    @Override
    public void granted(long token, List<LeaseState> leases) {
        effects.add(
                () -> {
                    Waiter waiter = pending.remove(token);
                    if (waiter != null) {
                        waiter.granted(token, leases);
                    }
                });
    }

    @Override
    public void refused(long token) {
        effects.add(
                () -> {
                    Waiter waiter = pending.remove(token);
                    if (waiter != null) {
                        waiter.refused();
                    }
                });
    }

    @Override
    public void interrupted(long token) {
        effects.add(
                () -> {
                    if (pending.remove(token) instanceof Waiter waiter) {
                        waiter.expired();
                    }
                });
    }

    @Override
    public boolean excuses(SessionId session, InodeId inode, boolean progressed, long waitedNs) {
        return port.excuses(session, inode, progressed, waitedNs);
    }

    @Override
    public void suspend(SessionId session, String why) {
        effects.add(() -> port.suspend(session, why, recorded -> onSuspended(session, recorded)));
    }

    private void onSuspended(SessionId session, RecordedSuspension recorded) {
        table.onSuspended(session, recorded.epoch, recorded.incarnation, 0, clock.nanoTime(), this);
        drain();
    }

    @Override
    public void evict(SessionId session, String why) {
        effects.add(
                () ->
                        port.evict(
                                session,
                                why,
                                () -> {
                                    table.onEvicted(session, clock.nanoTime(), this);
                                    drain();
                                }));
    }

    private void drain() {
        if (draining) {
            return;
        }
        draining = true;
        try {
            Runnable next;
            while ((next = effects.poll()) != null) {
                next.run();
            }
        } finally {
            draining = false;
        }
    }

    private void sendRecalls() {
        recalls.forEach(
                (holder, all) -> {
                    all.removeIf(recall -> withholds(holder, recall));
                    if (!all.isEmpty()) {
                        port.recall(holder, all);
                    }
                });
        recalls.clear();
    }

    private boolean withholds(SessionId holder, Recalled recall) {
        List<Recalled> late = withheld.get(new HeldBy(holder, recall.object));
        return late != null && late.add(recall);
    }
}
