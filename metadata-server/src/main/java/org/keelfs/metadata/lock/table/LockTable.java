package org.keelfs.metadata.lock.table;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FairBudget;
import org.keelfs.base.Invariant;
import org.keelfs.lock.InodeLocks;
import org.keelfs.lock.LockKind;
import org.keelfs.lock.LockOp;
import org.keelfs.lock.LockResult;
import org.keelfs.lock.LockResult.Status;
import org.keelfs.lock.LockTableConfig;
import org.keelfs.lock.RangeLock;
import org.keelfs.metadata.lease.table.LeaseTable;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;

/**
 * The server's half of file locking, which makes fcntl(2) and flock(2) locks work across mounts. It
 * grants locks, queues conflicting requests, and delegates the locks of a file to a session that is
 * its only user. It also keeps the last reply to each session, so that a repeated request takes
 * effect only once. The state is in memory, and sessions reclaim it after a restart. Confined to
 * its driver, like the lease table that it uses.
 */
public final class LockTable {
    /*
     * Every request takes effect once. A session sends one request at a time for each inode, with
     * increasing sequence numbers. The table keeps the last reply, so that a repeated request gets
     * that reply and changes nothing, and a delayed request has no effect after a later one. A
     * session uses one sequence for all inodes, so one floor is enough for all forgotten inodes. A
     * new request may lie below the floor. It gets STALE, and the session resends it under a new
     * number. That is safe, because nothing that still matters was forgotten.
     *
     * The server delegates the locks of an inode to a session that is its only user. The
     * delegation is a lease of the lease table, which repeats its recall and evicts a holder that
     * ignores it. A session that causes a recall retries later, so no request waits here for its
     * reply.
     */

    /** Heap bytes for a range or a wait. The next constant is for a session's use of an inode. */
    private static final int RANGE_BYTES = 200;

    private static final int INODE_BYTES = 700;

    /** When memory is exhausted, the table looks for idle inodes at most this often. */
    private static final long HURRIED_SWEEP_NS = 100_000_000;

    private final LockTableConfig config;
    private final LeaseTable leases;
    private final FairBudget memory;
    private final LockWaits waits;
    private final Function<SessionId, Object> holders;
    private final Map<InodeId, Inode> inodes = new LinkedHashMap<>();
    private final Map<SessionId, Session> sessions = new LinkedHashMap<>();
    private long nextSweepNs;
    private @Nullable Long hurriedNs;

    /** State of one session. */
    private static final class Session {
        final Set<InodeId> inodes = new LinkedHashSet<>();

        /** Inodes whose locks are delegated to the session, the oldest delegation first. */
        final LinkedHashSet<InodeId> delegated = new LinkedHashSet<>();

        /** Inodes whose locks the session has not reclaimed since its suspension. */
        final Set<InodeId> unclaimed = new LinkedHashSet<>();

        final Object holder;
        long floor;

        Session(Object holder) {
            this.holder = holder;
        }
    }

    /** The last request of a session on an inode, with its reply. */
    private record Answered(long sequence, LockResult answer) {}

    /** Locks of one inode. Kept for a while after the last use. */
    private static final class Inode {
        final Map<SessionId, Answered> answered = new LinkedHashMap<>();

        @Nullable SessionId lastUser;

        /** Sessions that asked while another one had the delegation. */
        final Set<SessionId> askers = new LinkedHashSet<>();

        /** The locks are not delegated before this time. */
        long quietAtNs;
    }

    /**
     * @param holders gives the key to which a session's memory is charged: the session itself, or a
     *     key shared by all unprivileged sessions of its certificate
     */
    public LockTable(
            LockTableConfig config, LeaseTable leases, Function<SessionId, Object> holders) {
        this.holders = holders;
        this.leases = leases;
        this.config = config;
        var budget = new FairBudget(config.bytesMax());
        this.memory = budget;
        this.waits =
                new LockWaits(
                        (session, change) ->
                                budget.takeAnyway(
                                        session(session).holder, (long) change * RANGE_BYTES));
    }

    /**
     * @param sequence higher than in all other requests of the session, except when this one is
     *     repeated
     */
    public LockResult onRequest(
            SessionId session, long sequence, InodeId id, LockOp op, long nowNs, LockEffects out) {
        if (op instanceof LockOp.Reclaim) {
            if (!leases.isReclaiming(session) && !leases.isResuming(session)) {
                return LockResult.of(Status.LOST);
            }
        } else if (leases.isGrace()) {
            return LockResult.of(Status.GRACE);
        }
        Inode inode = inodes.get(id);
        Answered last = inode == null ? null : inode.answered.get(session);
        if (last != null && last.sequence == sequence) {
            return last.answer;
        }
        Session s = session(session);
        if (sequence <= (last == null ? s.floor : last.sequence)) {
            return LockResult.of(Status.STALE);
        }
        if (!hasCapacity(session, op, last == null)) {
            hurry(nowNs);
            if (!hasCapacity(session, op, !s.inodes.contains(id))) {
                return refuse(s, session, sequence, id, op);
            }
            inode = inodes.get(id);
        }
        if (inode == null) {
            inode = new Inode();
            inode.quietAtNs = nowNs;
            inodes.put(id, inode);
        }
        if (s.inodes.add(id)) {
            memory.takeAnyway(s.holder, INODE_BYTES);
        }
        noteUser(inode, session, nowNs);
        waits.steps.beginInput();
        LockResult answer = answer(session, id, inode, op, nowNs, out);
        inode.answered.put(session, new Answered(sequence, answer));
        return answer;
    }

    /**
     * Whether the memory budget allows the request. Locks that a mount already holds, and their
     * release, may exceed the share that applies to new locks.
     */
    private boolean hasCapacity(SessionId session, LockOp op, boolean firstUse) {
        int ranges =
                switch (op) {
                    case LockOp.Lock _ -> 2;
                    case LockOp.Unlock unlock -> unlock.range().end() == RangeLock.END_MAX ? 0 : 1;
                    case LockOp.Test _, LockOp.Cancel _ -> 0;
                    case LockOp.HandOver handOver -> handOver.locks().size();
                    case LockOp.Keep keep -> keep.locks().size();
                    case LockOp.Reclaim reclaim -> reclaim.locks().size();
                };
        long bytes = (long) ranges * RANGE_BYTES + (firstUse ? INODE_BYTES : 0);
        boolean wish =
                op instanceof LockOp.Lock
                        || (firstUse
                                && !(op instanceof LockOp.Reclaim || op instanceof LockOp.Keep));
        Object holder = session(session).holder;
        boolean leavesHeadroom =
                holder instanceof SessionId
                        || memory.heldBy(holder) + bytes <= config.bytesMax() / 4 * 3;
        return wish
                ? memory.hasCapacity(holder, bytes)
                : bytes == 0
                        || (leavesHeadroom && memory.total() + bytes <= config.bytesMax() / 2 * 3);
    }

    private LockResult refuse(Session s, SessionId session, long sequence, InodeId id, LockOp op) {
        if (!(op instanceof LockOp.Lock || op instanceof LockOp.Test)) {
            return LockResult.of(Status.GRACE);
        }
        // A delayed copy of this request must not take effect once memory is available again.
        LockResult answer = LockResult.of(Status.TOO_MANY);
        Inode inode = inodes.get(id);
        if (inode != null && s.inodes.contains(id)) {
            inode.answered.put(session, new Answered(sequence, answer));
        } else {
            s.floor = Math.max(s.floor, sequence);
        }
        return answer;
    }

    /** Frees memory by forgetting the inodes without locks, ahead of the regular sweep. */
    private void hurry(long nowNs) {
        if (hurriedNs == null || nowNs - hurriedNs >= HURRIED_SWEEP_NS) {
            hurriedNs = nowNs;
            sweep(_ -> true);
        }
    }

    /**
     * Postpones delegation when the user changes, because two sessions that take turns are faster
     * if the server keeps the locks.
     */
    private void noteUser(Inode inode, SessionId session, long nowNs) {
        if (inode.lastUser != null && !inode.lastUser.equals(session)) {
            inode.quietAtNs = nowNs + config.quietNs();
        }
        inode.lastUser = session;
    }

    private LockResult answer(
            SessionId session, InodeId id, Inode inode, LockOp op, long nowNs, LockEffects out) {
        if (op instanceof LockOp.Reclaim reclaim && leases.isResuming(session)) {
            return resume(session, id, inode, reclaim, nowNs, out);
        }
        if (op instanceof LockOp.Keep keep && !session.equals(delegatedTo(id))) {
            return keep(session, id, keep, out);
        }
        breakSuspended(id, inode, op, nowNs, out);
        SessionId holder = delegatedTo(id);
        if (holder != null && !holder.equals(session)) {
            inode.askers.add(session);
            leases.recallLocks(id, nowNs, out);
            return LockResult.of(Status.RECALLING);
        }
        return switch (op) {
            case LockOp.Lock lock -> lock(session, id, inode, lock, nowNs, out);
            case LockOp.Unlock unlock -> {
                waits.unlock(id, unlock.range(), out);
                yield LockResult.of(Status.DONE);
            }
            case LockOp.Test test -> {
                RangeLock conflict = waits.locks(id).conflict(test.range());
                yield new LockResult(
                        conflict == null ? Status.DONE : Status.CONFLICT, conflict, false);
            }
            case LockOp.Cancel cancel -> cancel(id, cancel);
            case LockOp.HandOver handOver -> handOver(id, inode, handOver.locks(), nowNs, out);
            case LockOp.Keep keep -> handOver(id, inode, keep.locks(), nowNs, out);
            case LockOp.Reclaim reclaim -> reclaim(session, id, reclaim);
        };
    }

    private LockResult handOver(
            InodeId id, Inode inode, List<RangeLock> locks, long nowNs, LockEffects out) {
        if (delegatedTo(id) instanceof SessionId holder) {
            inode.quietAtNs = nowNs + config.quietNs();
            leases.onLocksReturned(id, nowNs);
            session(holder).delegated.remove(id);
            wakeAskers(id, inode, out);
            locks.forEach(held -> waits.locks(id).put(held));
        }
        return LockResult.of(Status.DONE);
    }

    /**
     * No waiting request is granted before the kept locks are back in place. Only a list with
     * overlapping ranges, which no mount sends, can use up the steps.
     */
    private LockResult keep(SessionId session, InodeId id, LockOp.Keep keep, LockEffects out) {
        if (delegatedTo(id) == null) {
            InodeLocks locks = waits.locks(id);
            List<RangeLock> kept =
                    keep.locks().stream()
                            .filter(lock -> waits.steps.areLeft() && locks.covers(lock))
                            .toList();
            waits.on(id).stream()
                    .filter(wait -> wait.owner().session().equals(session))
                    .forEach(waits::leave);
            locks.held(session).forEach(locks::remove);
            kept.forEach(locks::put);
            waits.settle(id, out);
        }
        return LockResult.of(Status.DONE);
    }

    private Session session(SessionId id) {
        return sessions.computeIfAbsent(id, _ -> new Session(holders.apply(id)));
    }

    private LockResult lock(
            SessionId session,
            InodeId id,
            Inode inode,
            LockOp.Lock op,
            long nowNs,
            LockEffects out) {
        if (delegatedTo(id) != null) {
            // No honest mount asks for locks that it grants itself.
            return LockResult.of(Status.TOO_MANY);
        }
        RangeLock wanted = op.range();
        InodeLocks locks = waits.locks(id);
        if (waits.waitOf(id, wanted.owner(), op.waiter()) != null) {
            // The holder may have renewed its session since the first request, and died then.
            locks.forEachBlocker(wanted, owner -> leases.onWanted(owner.session(), nowNs));
            return LockResult.of(Status.WAITING);
        }
        int max = config.rangesPerInodeMax();
        if (locks.rangeCount() >= max && locks.held(session).size() >= max) {
            return LockResult.of(Status.TOO_MANY);
        }
        if (wanted.owner().kind() == LockKind.FLOCK && !locks.holds(wanted)) {
            // A conversion releases the old lock first, even when the new one is refused.
            locks.remove(wanted.owner());
        }
        RangeLock conflict = locks.conflict(wanted);
        if (conflict == null) {
            waits.grant(id, wanted, out);
            // The holder of a delegation takes exclusive locks without asking. A suspended session
            // would not learn of them, because a shared lock leaves no change stamp on the inode.
            boolean mayDelegate = wanted.exclusive() || !leases.isAnySuspended();
            return new LockResult(
                    Status.DONE,
                    null,
                    mayDelegate && maybeDelegate(session, id, inode, nowNs, out));
        }
        locks.forEachBlocker(wanted, owner -> leases.onWanted(owner.session(), nowNs));
        LockResult.Status status = Status.CONFLICT;
        if (op.waits()) {
            inode.quietAtNs = nowNs + config.quietNs();
            status = waits.wouldDeadlock(id, wanted) ? Status.DEADLOCK : Status.WAITING;
        }
        if (status == Status.WAITING) {
            waits.await(id, wanted, op.waiter());
        }
        waits.settle(id, out);
        return new LockResult(status, conflict, false);
    }

    private boolean maybeDelegate(
            SessionId session, InodeId id, Inode inode, long nowNs, LockEffects out) {
        InodeLocks locks = waits.locks(id);
        boolean alone =
                nowNs - inode.quietAtNs >= 0
                        && !locks.hasWaits()
                        && !locks.concernsOthersThan(session);
        if (!alone || !delegate(session, id)) {
            return false;
        }
        LinkedHashSet<InodeId> delegated = session(session).delegated;
        if (delegated.size() > config.delegationsMax()) {
            leases.recallLocks(delegated.removeFirst(), nowNs, out);
        }
        return true;
    }

    private boolean delegate(SessionId session, InodeId id) {
        boolean granted = leases.grantLocks(session, id);
        if (granted) {
            waits.drop(id);
            session(session).delegated.add(id);
        }
        return granted;
    }

    private static void wakeAskers(InodeId id, Inode inode, LockEffects out) {
        inode.askers.forEach(asker -> out.askAgain(asker, id));
        inode.askers.clear();
    }

    private LockResult cancel(InodeId id, LockOp.Cancel cancel) {
        LockWaits.Wait wait = waits.waitOf(id, cancel.range().owner(), cancel.waiter());
        if (wait != null) {
            waits.leave(wait);
            return LockResult.of(Status.CANCELLED);
        }
        boolean granted = waits.locks(id).holds(cancel.range());
        return LockResult.of(granted ? Status.DONE : Status.CANCELLED);
    }

    private LockResult reclaim(SessionId session, InodeId id, LockOp.Reclaim reclaim) {
        InodeLocks locks = waits.locks(id);
        boolean lost =
                reclaim.delegated()
                        ? locks.concernsOthersThan(session) || !delegate(session, id)
                        : reclaim.locks().stream()
                                .anyMatch(
                                        lock ->
                                                !waits.steps.areLeft()
                                                        || locks.conflict(lock) != null);
        if (lost) {
            return LockResult.of(Status.LOST);
        }
        if (!reclaim.delegated()) {
            reclaim.locks().forEach(locks::put);
        }
        return LockResult.of(Status.DONE);
    }

    /**
     * Prepares a reclaim. Two honest sessions never reclaim conflicting locks, so this releases the
     * locks of the less credible sessions that contradict it.
     *
     * @return these sessions, which the caller must evict
     */
    public List<SessionId> releaseFalseClaims(
            SessionId session,
            InodeId id,
            LockOp.Reclaim reclaim,
            Predicate<SessionId> mayLie,
            long nowNs,
            LockEffects out) {
        if (!leases.isReclaiming(session) || !(inodes.get(id) instanceof Inode inode)) {
            return List.of();
        }
        Set<SessionId> others = new LinkedHashSet<>();
        waits.steps.beginInput();
        if (reclaim.delegated() || delegatedTo(id) != null) {
            others.addAll(holders(id));
        } else {
            for (RangeLock lock : reclaim.locks()) {
                if (waits.steps.areLeft()) {
                    waits.locks(id).forEachBlocker(lock, owner -> others.add(owner.session()));
                }
            }
        }
        List<SessionId> liars = others.stream().filter(mayLie).toList();
        liars.forEach(liar -> release(liar, id, inode, nowNs, out));
        return liars;
    }

    // ---- suspension ----

    /** Revokes the delegation or the locks of suspended sessions that block a request. */
    private void breakSuspended(InodeId id, Inode inode, LockOp op, long nowNs, LockEffects out) {
        Set<SessionId> blockers = new LinkedHashSet<>();
        if (delegatedTo(id) instanceof SessionId holder) {
            blockers.add(holder);
        } else if (op instanceof LockOp.Lock lock) {
            waits.locks(id).forEachBlocker(lock.range(), owner -> blockers.add(owner.session()));
        }
        blockers.stream()
                .filter(leases::isSuspended)
                .forEach(blocker -> release(blocker, id, inode, nowNs, out));
    }

    private void release(SessionId session, InodeId id, Inode inode, long nowNs, LockEffects out) {
        endDelegation(session, id, inode, nowNs, out);
        waits.removeSession(id, session, out);
    }

    private void endDelegation(
            SessionId session, InodeId id, Inode inode, long nowNs, LockEffects out) {
        if (session.equals(delegatedTo(id))) {
            leases.onLocksReturned(id, nowNs);
            wakeAskers(id, inode, out);
        }
    }

    /**
     * Handles the suspension of a session. Its waits are cancelled, and its saved replies become
     * invalid. Other sessions are told to repeat their requests, because only a request, which
     * stamps its inode, breaks a lock.
     */
    public void onSuspended(SessionId session, LockEffects out) {
        Session s = session(session);
        s.delegated.clear();
        s.unclaimed.addAll(s.inodes);
        for (InodeId id : s.inodes) {
            Inode inode = Objects.requireNonNull(inodes.get(id));
            inode.answered.computeIfPresent(
                    session, (_, last) -> new Answered(last.sequence, LockResult.of(Status.STALE)));
            inode.askers.remove(session);
            wakeAskers(id, inode, out);
            for (LockWaits.Wait wait : waits.on(id)) {
                if (wait.owner().session().equals(session)) {
                    waits.leave(wait);
                } else {
                    out.askAgain(wait.owner().session(), id);
                }
            }
        }
    }

    /**
     * Handles a reclaim by a resuming session. The reclaim replaces the table's state for the
     * session, because the mount may have missed replies. The driver has checked the inode's stamp,
     * unless the session is among the {@link #holders}.
     */
    private LockResult resume(
            SessionId session,
            InodeId id,
            Inode inode,
            LockOp.Reclaim reclaim,
            long nowNs,
            LockEffects out) {
        endDelegation(session, id, inode, nowNs, out);
        if (delegatedTo(id) != null) {
            return LockResult.of(Status.LOST);
        }
        InodeLocks locks = waits.locks(id);
        locks.held(session).forEach(locks::remove);
        session(session).unclaimed.remove(id);
        LockResult answer = reclaim(session, id, reclaim);
        waits.settle(id, out);
        return answer;
    }

    /** The session has resumed. It loses what it has not reclaimed. */
    public void onResumed(SessionId session, long nowNs, LockEffects out) {
        waits.steps.beginInput();
        Session s = session(session);
        for (InodeId id : s.unclaimed) {
            if (inodes.get(id) instanceof Inode inode) {
                release(session, id, inode, nowNs, out);
            }
        }
        s.unclaimed.clear();
    }

    // ---- ending ----

    /** The lease table has ended the session. Its locks go to the waiting requests. */
    public void onSessionEnd(SessionId session, LockEffects out) {
        waits.steps.beginInput();
        Session s = sessions.get(session);
        if (s == null) {
            return;
        }
        for (InodeId id : s.inodes) {
            Inode inode = inodes.get(id);
            if (inode == null) {
                continue;
            }
            inode.answered.remove(session);
            inode.askers.remove(session);
            if (delegatedTo(id) == null) {
                wakeAskers(id, inode, out);
                waits.removeSession(id, session, out);
            }
        }
        memory.giveBack(s.holder, (long) s.inodes.size() * INODE_BYTES);
        sessions.remove(session);
    }

    /** Forgets inodes that had no locks for a while. */
    public void onTick(long nowNs) {
        if (nowNs - nextSweepNs < 0 && nextSweepNs != 0) {
            return;
        }
        nextSweepNs = nowNs + config.quietNs();
        sweep(inode -> nowNs - inode.quietAtNs >= config.quietNs());
    }

    private void sweep(Predicate<Inode> old) {
        for (Map.Entry<InodeId, Inode> entry : List.copyOf(inodes.entrySet())) {
            Inode inode = entry.getValue();
            InodeLocks locks = waits.find(entry.getKey());
            boolean idle = delegatedTo(entry.getKey()) == null && (locks == null || locks.isIdle());
            if (idle && old.test(inode)) {
                forget(entry.getKey(), inode);
            }
        }
    }

    private void forget(InodeId id, Inode inode) {
        inode.answered.forEach(
                (session, last) -> {
                    Session s = sessions.get(session);
                    if (s != null) {
                        s.floor = Math.max(s.floor, last.sequence);
                        s.inodes.remove(id);
                        memory.giveBack(s.holder, INODE_BYTES);
                    }
                });
        waits.drop(id);
        inodes.remove(id);
    }

    // ---- diagnostics ----

    /**
     * A lock or delegation that another session must give up first.
     *
     * @param process as in {@link RangeLock#process}, or 0 if unknown
     */
    public record Blocker(InodeId inode, SessionId holder, long process) {}

    /** The locks and delegations that this session waits for. */
    public List<Blocker> blockers(SessionId waiting) {
        var blockers = new ArrayList<Blocker>(waits.blockers(waiting));
        Session session = sessions.get(waiting);
        for (InodeId id : session == null ? new ArrayList<InodeId>() : session.inodes) {
            Inode inode = inodes.get(id);
            SessionId holder = delegatedTo(id);
            if (inode != null && holder != null && inode.askers.contains(waiting)) {
                blockers.add(new Blocker(id, holder, 0));
            }
        }
        return blockers;
    }

    /** The sessions that hold locks on this inode, or the one to which its locks are delegated. */
    public List<SessionId> holders(InodeId id) {
        SessionId holder = delegatedTo(id);
        return holder != null
                ? List.of(holder)
                : held(id).stream().map(lock -> lock.owner().session()).distinct().toList();
    }

    /** Inodes on which the session has locks, or had some lately. */
    public List<InodeId> used(SessionId session) {
        Session s = sessions.get(session);
        return s == null ? List.of() : List.copyOf(s.inodes);
    }

    // ---- counts ----

    int inodeCount() {
        return inodes.size();
    }

    public int waitCount() {
        return waits.waitCount();
    }

    /** The session that has the delegation of this inode, or null. */
    public @Nullable SessionId delegatedTo(InodeId id) {
        return leases.holderOfLocks(id);
    }

    /** The locks of one session on an inode. */
    public List<RangeLock> held(InodeId id, SessionId session) {
        InodeLocks locks = waits.find(id);
        return locks == null ? new ArrayList<>() : locks.held(session);
    }

    List<RangeLock> held(InodeId id) {
        InodeLocks locks = waits.find(id);
        return locks == null ? new ArrayList<>() : locks.held();
    }

    /** Checks the invariants that hold between any two inputs. Walks the whole table. */
    void invariants() {
        waits.invariants();
        Invariant.check(!sessions.isEmpty() || memory.total() == 0, "memory of ended sessions");
        for (Map.Entry<InodeId, Inode> entry : inodes.entrySet()) {
            Inode inode = entry.getValue();
            InodeLocks locks = waits.find(entry.getKey());
            boolean delegated = delegatedTo(entry.getKey()) != null;
            Invariant.check(
                    !delegated || locks == null || locks.isIdle(), "locks of a delegated inode");
            Invariant.check(inode.askers.isEmpty() || delegated, "no delegation to wait for");
            for (SessionId session : inode.answered.keySet()) {
                Session s = sessions.get(session);
                Invariant.check(
                        s != null && s.inodes.contains(entry.getKey()), "a session without index");
            }
        }
    }
}
