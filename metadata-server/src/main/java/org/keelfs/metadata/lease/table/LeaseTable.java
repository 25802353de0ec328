package org.keelfs.metadata.lease.table;

import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;
import org.keelfs.model.Leasable;
import org.keelfs.model.SessionId;

/**
 * The server's half of the leases: decides on grants, recalls and evictions. Confined to its
 * driver.
 */
public final class LeaseTable {
    private static final String UNRETURNED = "it did not return leases or locks";

    /** A session that renews may reclaim for this many times its term and margin. */
    private static final int RECLAIM_TERMS_MAX = 4;

    /** A suspended session is evicted after 7 days. */
    public static final long SUSPENDED_NS_MAX = 7 * 86_400_000_000_000L;

    /** Files that a mount flushes together on a slow link. */
    private static final int EXCUSED_RECALLS_MAX = 16;

    /** Progress excuses a limited session only for this long after its oldest recall. */
    public static final long LIMITED_RECALL_NS_MAX = 120_000_000_000L;

    private final LeaseTableConfig config;
    private final Map<SessionId, LeaseSession> sessions = new LinkedHashMap<>();
    private final LeaseQueues queues;
    private final LongSupplier lastEpoch;
    private long lastOrder;
    private long restartedNs;
    private long lastEviction;

    /**
     * @param generationFloor the highest generation that an earlier run of the server may have used
     * @param lastEpoch the last epoch that was drawn. New leases carry it as {@link
     *     LeaseState#since}
     */
    public LeaseTable(LeaseTableConfig config, long generationFloor, LongSupplier lastEpoch) {
        this.config = config;
        this.queues = new LeaseQueues(config, generationFloor, lastEpoch);
        this.lastEpoch = lastEpoch;
    }

    /** A new session begins, with the term of this table. */
    public void onOpen(SessionId session, long nowNs) {
        var opened = new LeaseSession(session, config.termNs() + config.marginNs(), nowNs);
        Invariant.check(sessions.put(session, opened) == null, "a session opened twice");
    }

    /**
     * The server has restarted, and these sessions may still hold leases. The table grants no other
     * leases until each session has reclaimed, or was silent for too long.
     *
     * @param onRecord the term that each session was given
     */
    public void onRestart(Map<SessionId, Long> onRecord, long nowNs) {
        Invariant.check(sessions.isEmpty(), "a restart with open sessions");
        for (var term : onRecord.entrySet()) {
            var session =
                    new LeaseSession(term.getKey(), term.getValue() + config.marginNs(), nowNs);
            session.reclaiming = true;
            sessions.put(session.id, session);
        }
        if (!onRecord.isEmpty()) {
            queues.beginGrace();
        }
        restartedNs = nowNs;
    }

    /**
     * Marks a session as below the role root, so that it cannot hold up the others for long. It
     * gets only one term to reclaim its leases after a restart, and cannot extend a recall beyond
     * {@link #LIMITED_RECALL_NS_MAX} by returning other leases.
     */
    public void limit(SessionId session) {
        Objects.requireNonNull(sessions.get(session)).progress.isDistrusted = true;
    }

    /**
     * No call has reached this server since its start. So the time until now is no silence of its
     * sessions.
     */
    public void onUnreached(long nowNs) {
        restartedNs = nowNs;
        sessions.values().forEach(session -> session.heardNs = nowNs);
    }

    /** The sessions that this one waits for, by the inode whose lease it needs. */
    public Map<InodeId, Set<SessionId>> blockers(SessionId waiting) {
        LeaseSession session = sessions.get(waiting);
        return session == null ? new LinkedHashMap<>() : queues.blockers(session);
    }

    /** Time since the session's last renewal; 0 for an unknown one. */
    public long silentNs(SessionId id, long nowNs) {
        LeaseSession session = sessions.get(id);
        return session == null ? 0 : nowNs - session.heardNs;
    }

    /** Whether sessions may still reclaim leases of before the restart. */
    public boolean isGrace() {
        return queues.isGrace();
    }

    /** Whether the session exists and is not ending. */
    public boolean isOpen(SessionId session) {
        LeaseSession s = sessions.get(session);
        return s != null && !s.isOver();
    }

    /**
     * The session renews its leases.
     *
     * @param progress number of steps that the session has made towards returning recalled leases
     * @param reclaimed whether the session has reclaimed all leases of before the restart
     * @return false when the session is over, or is about to be suspended
     */
    public boolean onRenew(
            SessionId session, long progress, boolean reclaimed, long nowNs, LeaseEffects out) {
        LeaseSession s = sessions.get(session);
        if (s == null || s.condemned || s.isRecording()) {
            return false;
        }
        s.heardNs = nowNs;
        s.wantedNs = null;
        if (isExcused(s, progress != s.progress.reported, nowNs, out)) {
            noteProgress(s, nowNs);
        }
        s.progress.reported = progress;
        if (reclaimed && s.reclaiming) {
            s.reclaiming = false;
            maybeEndGrace();
            queues.settle(nowNs, out);
        }
        return true;
    }

    /** All programs of a returning host wait for its leases, so silent nodes are no excuse then. */
    private boolean isExcused(LeaseSession s, boolean progressed, long nowNs, LeaseEffects out) {
        HeldLease oldest = s.recalled.isEmpty() ? null : s.recalled.values().iterator().next();
        return oldest != null
                && oldest.object instanceof InodeId inode
                && ((progressed && oldest.mode == LeaseMode.WRITE) || !queues.holdsUpResumption(s))
                && out.excuses(
                        s.id,
                        inode,
                        progressed && oldest.mode == LeaseMode.WRITE,
                        nowNs - oldest.recalledNs);
    }

    /**
     * The session has a new connection. Recalls may be lost with the old one, so the table sends
     * them again.
     */
    public void onReconnect(SessionId session, long nowNs, LeaseEffects out) {
        LeaseSession s = sessions.get(session);
        if (s != null && !s.evicting) {
            queues.resendRecalls(s, nowNs, out);
        }
    }

    /**
     * Other sessions need file locks of this one. If it is silent, it is evicted as early as for a
     * recalled lease.
     */
    public void onWanted(SessionId session, long nowNs) {
        LeaseSession s = sessions.get(session);
        if (s != null && s.wantedNs == null) {
            s.wantedNs = nowNs;
        }
    }

    /**
     * Grants the lease on the file locks of an inode. The lock table decides when.
     *
     * @return false when the session is over, or another session has this lease
     */
    public boolean grantLocks(SessionId session, InodeId id) {
        LeaseSession s = sessions.get(session);
        return s != null
                && !s.isOver()
                && queues.grantAtOnce(s, new Leasable.Locks(id), LeaseMode.WRITE) != null;
    }

    /** The session that has the lease on the file locks of an inode, or null. */
    public @Nullable SessionId holderOfLocks(InodeId id) {
        HeldLease lease = queues.onLocksOf(id);
        return lease == null ? null : lease.session.id;
    }

    /**
     * Recalls the lease on the file locks of an inode, with the repeats and deadlines of any
     * recall.
     */
    public void recallLocks(InodeId id, long nowNs, RecallEffects out) {
        HeldLease lease = queues.onLocksOf(id);
        if (lease != null) {
            queues.recall(lease, LeaseMode.NONE, nowNs, out);
        }
    }

    /** The holder has handed over the file locks of an inode, which ends their lease. */
    public void onLocksReturned(InodeId id, long nowNs) {
        HeldLease lease = queues.onLocksOf(id);
        if (lease != null) {
            noteReturn(lease, nowNs);
            queues.dropLocks(lease);
        }
    }

    /** The mount closes its session. The mount has returned everything that matters. */
    public void onClose(SessionId session, long nowNs, LeaseEffects out) {
        remove(session, nowNs, out);
    }

    /** The driver ends the session: its mount has started again, or its volume is gone. */
    public void onEvict(SessionId session, String why, long nowNs, LeaseEffects out) {
        LeaseSession s = sessions.get(session);
        if (s != null && !s.evicting) {
            // A condemned mount opens its next session without having started again.
            evict(s, s.condemned ? UNRETURNED : why, out);
            queues.settle(nowNs, out);
        }
    }

    /** The eviction is recorded. Waiting requests get the leases. */
    public void onEvicted(SessionId session, long nowNs, LeaseEffects out) {
        lastEviction = lastEpoch.getAsLong();
        remove(session, nowNs, out);
    }

    /**
     * A request for leases, or a command. The table answers with granted or refused, now or later.
     *
     * @param token the driver's number for the request, not in use
     * @param needs at most one for each inode; all of them RECALL_OTHERS (a command), or none
     */
    public void onRequest(
            long token, SessionId session, List<LeaseNeed> needs, long nowNs, LeaseEffects out) {

        LeaseSession s = sessions.get(session);
        boolean mixed =
                needs.stream().anyMatch(n -> n.kind().isCommand())
                        && needs.stream().anyMatch(n -> !n.kind().isCommand());
        Invariant.check(!mixed, "a request mixes leases and a command");
        enter(token, s, Suspension.Stage.NONE, needs, nowNs, out);
    }

    private void enter(
            long token,
            @Nullable LeaseSession s,
            Suspension.Stage required,
            List<LeaseNeed> needs,
            long nowNs,
            LeaseEffects out) {
        if (s == null) {
            out.refused(token);
        } else if (!s.isAt(required)) {
            LeaseQueues.refuse(s, token, out);
        } else {
            queues.enter(new LeaseRequest(token, s, needs, ++lastOrder), nowNs, out);
            queues.settle(nowNs, out);
        }
    }

    /**
     * The session will most likely need this soon. Recalls what others hold of it, and grants
     * nothing.
     */
    public void onExpected(SessionId session, LeaseNeed need, long nowNs, LeaseEffects out) {
        LeaseSession s = sessions.get(session);
        if (s != null && s.isActive() && !queues.hasSuspendedHolder(need.inode())) {
            boolean _ = queues.recallFor(s, need, nowNs, out);
        }
    }

    /**
     * Grants a lease that the session held before the restart. Only during the grace period.
     *
     * @return the lease, or null when another session has a conflicting one
     */
    public @Nullable LeaseState onReclaim(
            SessionId session, InodeId id, LeaseMode mode, long nowNs, LeaseEffects out) {
        LeaseSession s = sessions.get(session);
        if (s == null || !s.isActive() || !s.reclaiming || !queues.isGrace()) {
            return null;
        }
        s.heardNs = nowNs;
        LeaseState state = stateOf(queues.grantAtOnce(s, id, mode));
        // A command that came before this lease need not wait for the other sessions.
        queues.touch(id);
        queues.settle(nowNs, out);
        return state;
    }

    /** The other sessions whose leases on an inode conflict with this mode. */
    public List<SessionId> against(SessionId session, InodeId id, LeaseMode mode) {
        return queues.against(session, id, mode);
    }

    private static @Nullable LeaseState stateOf(@Nullable HeldLease lease) {
        return lease == null ? null : lease.state();
    }

    /** Grants a lease without a recall and without waiting, or returns null. */
    public @Nullable LeaseState tryGrant(SessionId session, InodeId id, LeaseMode mode) {
        LeaseSession s = sessions.get(session);
        return s == null || !s.isActive() ? null : stateOf(queues.tryGrant(s, id, mode));
    }

    /**
     * The session has created this inode under a number of its own, and has held WRITE on it since
     * then. So the table grants the lease even above the limit of the session (the oldest leases
     * are then recalled), and while other sessions reclaim.
     *
     * @return null when the session is over, or another session has a lease on the inode
     */
    public @Nullable LeaseState onMade(
            SessionId session, InodeId id, long nowNs, LeaseEffects out) {
        LeaseSession s = sessions.get(session);
        if (s == null || !s.isActive()) {
            return null;
        }
        HeldLease lease = queues.grantMade(s, id, nowNs, out);
        queues.settle(nowNs, out);
        return stateOf(lease);
    }

    /** Whether the session may still reclaim leases of before the restart. */
    public boolean isReclaiming(SessionId session) {
        LeaseSession s = sessions.get(session);
        return queues.isGrace() && s != null && s.reclaiming;
    }

    /** Inodes on which the session holds WRITE, at most {@code limit}. */
    public List<InodeId> writable(SessionId session, int limit) {
        LeaseSession s = sessions.get(session);
        return s == null
                ? List.of()
                : s.leases.entrySet().stream()
                        .filter(e -> e.getKey() instanceof InodeId)
                        .filter(e -> e.getValue().mode == LeaseMode.WRITE)
                        .limit(limit)
                        .map(e -> e.getKey().inode())
                        .toList();
    }

    /**
     * The inodes whose lease the session got at most {@code ageNs} before its last renewal, or
     * later. The newest lease comes first.
     */
    public List<InodeId> recentlyGranted(SessionId session, long ageNs, int limit) {
        LeaseSession s = sessions.get(session);
        return s == null
                ? List.of()
                : s.leases.values().stream()
                        .filter(lease -> lease.object instanceof InodeId)
                        .filter(lease -> s.heardNs - lease.grantedNs <= ageNs)
                        .sorted(Comparator.comparingLong(lease -> -lease.generation))
                        .limit(limit)
                        .map(lease -> lease.object.inode())
                        .toList();
    }

    /** The session's lease on this inode; mode NONE when there is none. */
    public LeaseState held(SessionId session, InodeId id) {
        LeaseSession s = sessions.get(session);
        HeldLease lease = s == null ? null : s.leases.get(id);
        return lease == null ? LeaseState.none(id) : lease.state();
    }

    /** The command of this request is durable, or never will be. Its inodes may be read again. */
    public void onApplied(long token, long nowNs, LeaseEffects out) {
        queues.applied(token);
        queues.settle(nowNs, out);
    }

    /**
     * The last epoch that was drawn before the last eviction or suspension; 0 when there was none.
     */
    public long lastEviction() {
        return lastEviction;
    }

    /** The caller of this request does not wait any more. */
    public void onCancel(long token, long nowNs, LeaseEffects out) {
        queues.leave(token);
        queues.settle(nowNs, out);
    }

    /** A return without a write in doubt. */
    LeaseState onReturn(
            SessionId session,
            InodeId id,
            long generation,
            LeaseMode keep,
            long nowNs,
            LeaseEffects out) {
        return onReturn(session, id, new LeaseReturn(generation, keep, false), nowNs, out);
    }

    /**
     * The session returns a lease. An old generation changes nothing.
     *
     * @return the lease that the session holds now
     */
    public LeaseState onReturn(
            SessionId session, InodeId id, LeaseReturn how, long nowNs, LeaseEffects out) {
        LeaseSession s = sessions.get(session);
        HeldLease lease = s == null ? null : s.leases.get(id);
        if (s == null || lease == null) {
            return LeaseState.none(id);
        }
        if (lease.generation != how.generation()) {
            return lease.state();
        }
        noteReturn(lease, nowNs);
        HeldLease left = queues.giveBack(lease, how);
        LeaseState state = left == null ? LeaseState.none(id) : left.state();
        queues.settle(nowNs, out);
        return state;
    }

    /** Whether the lease moves between sessions again and again. Mounts should not cache then. */
    public boolean isContended(InodeId id, long nowNs) {
        return queues.isContended(id, nowNs);
    }

    /** The limit of all leases if some were recalled for it since this time, or else 0. */
    public long reachedLimit(long sinceNs) {
        return queues.crowdedNs().stream().anyMatch(atNs -> atNs - sinceNs > 0)
                ? queues.leasesMax()
                : 0;
    }

    /** Changes {@link LeaseTableConfig#leasesMax}. The next tick recalls a surplus. */
    public void setLeasesMax(long count) {
        queues.setLeasesMax(count);
    }

    /** A tick of a server that has passed on all calls. */
    public void onTick(long nowNs, LeaseEffects out) {
        onTick(nowNs, nowNs, out);
    }

    /**
     * Time has passed.
     *
     * @param servedNs the table has seen all calls that arrived before this time. A later renewal
     *     may still wait (R10)
     */
    public void onTick(long nowNs, long servedNs, LeaseEffects out) {
        if (queues.isGrace()) {
            for (LeaseSession s : sessions.values()) {
                if (s.reclaiming && !s.isRecording() && servedNs >= reclaimDeadlineNs(s)) {
                    expire(s, "it did not reclaim after the metadata server's restart", out);
                }
            }
        }
        for (LeaseSession s : sessions.values()) {
            if (s.isRecording()) {
                continue;
            }
            if (servedNs >= s.silenceDeadlineNs(config)) {
                expire(s, s.condemned ? UNRETURNED : "it is unreachable", out);
            } else if (servedNs >= s.stallDeadlineNs(config)) {
                // The session learns this at its next renewal. The session may use its leases
                // until the last one ends.
                s.condemned = true;
                queues.refuseAll(s, out);
            } else if (nowNs >= s.repeatDeadlineNs(config)) {
                queues.resendRecalls(s, nowNs, out);
            }
        }
        queues.recallSurplus(sessions.values(), nowNs, out);
        queues.settle(nowNs, out);
    }

    /** Time of the next {@link #onTick}; {@link Long#MAX_VALUE}: none is needed. */
    public long nextDeadlineNs() {
        if (queues.leaseCount() > queues.leasesMax()) {
            return Long.MIN_VALUE;
        }
        long next = Long.MAX_VALUE;
        for (LeaseSession s : sessions.values()) {
            if (!s.isRecording()) {
                next = Math.min(next, s.reclaiming ? reclaimDeadlineNs(s) : Long.MAX_VALUE);
                next = Math.min(next, s.silenceDeadlineNs(config));
                next = Math.min(next, s.stallDeadlineNs(config));
                next = Math.min(next, s.repeatDeadlineNs(config));
            }
        }
        return next;
    }

    /** Whether so many recalled leases are not returned that no call may ask for further ones. */
    public boolean isFull() {
        return queues.isFull();
    }

    /**
     * A limited session could keep one lease for ever by returning others, whether it takes these
     * for the purpose or has collected many recalls and answers them slowly.
     */
    private void noteReturn(HeldLease lease, long nowNs) {
        LeaseSession session = lease.session;
        if (!session.progress.isDistrusted
                || (lease.recallKeep != null
                        && nowNs - session.oldestRecallNs() < LIMITED_RECALL_NS_MAX)) {
            noteProgress(session, nowNs);
        }
    }

    /** In a full table, progress does not excuse a session that keeps many recalled leases. */
    private void noteProgress(LeaseSession session, long nowNs) {
        if (!isFull() || session.recalled.size() <= EXCUSED_RECALLS_MAX) {
            session.progress.atNs = nowNs;
        }
    }

    public int sessionCount() {
        return sessions.size();
    }

    public long leaseCount() {
        return queues.leaseCount();
    }

    /**
     * A session may use bytes that it cached under this generation or a later one, while the inode
     * has the same version: every write since then has changed the version.
     */
    public long certainSince() {
        return queues.certainSince();
    }

    int waitingCount() {
        return queues.waitingCount();
    }

    /** Laws that hold between any two inputs. Walks everything. */
    public void invariants() {
        queues.invariants();
    }

    // ---- suspension ----

    /**
     * From now on the table suspends this session when it is silent or stuck.
     *
     * @param lastEpoch of its last suspension, or 0
     */
    public void allowSuspension(SessionId id, long lastEpoch) {
        if (sessions.get(id) instanceof LeaseSession s && s.isActive() && !s.suspension.allowed) {
            s.suspension.allowed = true;
            s.suspension.epoch = lastEpoch;
        }
    }

    /** Whether {@link #allowSuspension} was called. */
    public boolean isResumable(SessionId id) {
        return sessions.get(id) instanceof LeaseSession s && s.suspension.allowed;
    }

    /** Whether the session is open, and neither suspended nor about to be. */
    public boolean isActive(SessionId id) {
        return sessions.get(id) instanceof LeaseSession s && s.isActive();
    }

    /** Whether a conflict breaks the leases and locks of the session at once. */
    public boolean isSuspended(SessionId id) {
        return sessions.get(id) instanceof LeaseSession s && s.isAt(Suspension.Stage.SUSPENDED);
    }

    /** Whether any session is between the start of its suspension and the end of its resumption. */
    public boolean isAnySuspended() {
        return sessions.values().stream()
                .anyMatch(s -> s.suspension.stage != Suspension.Stage.NONE);
    }

    /** Whether the request of {@link #onBeginResume} was granted, and the session may reclaim. */
    public boolean isResuming(SessionId id) {
        return sessions.get(id) instanceof LeaseSession s && s.isAt(Suspension.Stage.RESUMING);
    }

    /** The epoch of the last suspension of a session, or 0. */
    public long suspendedAt(SessionId id) {
        return sessions.get(id) instanceof LeaseSession s ? s.suspension.epoch : 0;
    }

    /**
     * The incarnation of the server as this session sees it. A suspension ends its earlier calls
     * and answers, as a restart does.
     */
    public long incarnation(SessionId id, long ofServer) {
        return Math.max(
                ofServer,
                sessions.get(id) instanceof LeaseSession s ? s.suspension.incarnation : 0);
    }

    /** Age of the oldest recall that the session has not answered, or 0. */
    public long recalledNs(SessionId id, long nowNs) {
        return sessions.get(id) instanceof LeaseSession s && !s.recalled.isEmpty()
                ? nowNs - s.oldestRecallNs()
                : 0;
    }

    /**
     * The suspension is durable. Waiting requests break the leases in their way.
     *
     * @param epoch of the suspension
     * @param incarnation a fresh epoch; 0 for a suspension of an earlier term
     * @param ageNs how long the session has been suspended
     */
    public void onSuspended(
            SessionId id, long epoch, long incarnation, long ageNs, long nowNs, LeaseEffects out) {
        LeaseSession s = sessions.get(id);
        if (s == null || s.evicting) {
            return;
        }
        s.suspension.stage = Suspension.Stage.SUSPENDED;
        s.suspension.epoch = epoch;
        s.suspension.incarnation = incarnation;
        s.suspension.expiresNs = nowNs + SUSPENDED_NS_MAX - ageNs;
        s.condemned = false;
        s.reclaiming = false;
        lastEviction = lastEpoch.getAsLong();
        queues.cancelRecalls(s);
        maybeEndGrace();
        queues.settle(nowNs, out);
    }

    /**
     * A suspended session asks for all WRITE leases that it needs, as in {@link #onRequest}. It
     * stays suspended until it gets them all at once. So it keeps nobody waiting while it waits,
     * and no deadlock can form.
     */
    public void onBeginResume(
            long token, SessionId id, List<LeaseNeed> needs, long nowNs, LeaseEffects out) {
        enter(token, sessions.get(id), Suspension.Stage.SUSPENDED, needs, nowNs, out);
    }

    /**
     * The driver records the resumption of a session that {@link #isResuming}, and calls {@link
     * #onResumed}.
     */
    public void onReclaimsEnded(SessionId id) {
        if (sessions.get(id) instanceof LeaseSession s) {
            s.suspension.stage = Suspension.Stage.RECORDING;
        }
    }

    /** The resumption is durable. */
    public void onResumed(SessionId id, long nowNs) {
        if (sessions.get(id) instanceof LeaseSession s) {
            s.suspension.stage = Suspension.Stage.NONE;
            s.heardNs = nowNs;
            s.progress.atNs = nowNs;
        }
    }

    private void expire(LeaseSession session, String why, LeaseEffects out) {
        if (session.isAt(Suspension.Stage.SUSPENDED)) {
            evict(session, "it was suspended for 7 days", out);
        } else if (session.suspension.allowed) {
            session.suspension.stage = Suspension.Stage.RECORDING;
            out.suspend(session.id, why);
            queues.refuseAll(session, out);
        } else {
            evict(session, why, out);
        }
    }

    // ---- ending ----

    private void evict(LeaseSession session, String why, LeaseEffects out) {
        session.evicting = true;
        out.evict(session.id, why);
        queues.refuseAll(session, out);
    }

    private void remove(SessionId id, long nowNs, LeaseEffects out) {
        LeaseSession session = sessions.remove(id);
        if (session == null) {
            return;
        }
        session.evicting = true;
        queues.refuseAll(session, out);
        queues.dropAll(session);
        maybeEndGrace();
        queues.settle(nowNs, out);
    }

    /**
     * Renewals extend this time only up to a limit, because all other sessions wait. A mount does
     * not extend its leases before it has reclaimed them.
     */
    private long reclaimDeadlineNs(LeaseSession session) {
        return Math.min(
                restartedNs
                        + (session.progress.isDistrusted ? 1 : RECLAIM_TERMS_MAX)
                                * session.silenceNs,
                session.heardNs + session.silenceNs);
    }

    private void maybeEndGrace() {
        if (queues.isGrace() && sessions.values().stream().noneMatch(s -> s.reclaiming)) {
            queues.endGrace();
        }
    }
}
