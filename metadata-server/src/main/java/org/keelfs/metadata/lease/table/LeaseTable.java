package org.keelfs.metadata.lease.table;

import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;
import org.keelfs.model.Leasable;
import org.keelfs.model.SessionId;

/**
 * The server's half of the lease protocol. Leases let mounts cache or change an inode without
 * asking the server, so this table ensures that no two sessions hold conflicting ones. It grants
 * leases, recalls them when another session needs them, and suspends or evicts sessions that are
 * unreachable or do not return them. It does no I/O: the driver passes in events with the time, and
 * carries out the {@link LeaseEffects}. Confined to its driver.
 */
public final class LeaseTable {
    private static final String UNRETURNED = "it did not return leases or locks";

    /** A session that keeps renewing may reclaim for this multiple of its term plus margin. */
    private static final int RECLAIM_TERMS_MAX = 4;

    /**
     * In a full table, progress excuses a session only up to this many recalled leases. It is the
     * number of files that a mount flushes together on a slow link.
     */
    private static final int EXCUSED_RECALLS_MAX = 16;

    /** Progress excuses an unprivileged session only for this long after its oldest recall. */
    public static final long UNPRIVILEGED_RECALL_NS_MAX = 120_000_000_000L;

    private final LeaseTableConfig config;
    private final Map<SessionId, LeaseSession> sessions = new LinkedHashMap<>();

    /** Suspensions and evictions that wait for the recall of DIRECT leases ({@link #end}). */
    private final Map<LeaseSession, Consumer<LeaseEffects>> ending = new LinkedHashMap<>();

    private final LeaseQueues queues;
    private final LongSupplier lastEpoch;
    private long lastOrder;
    private long restartedNs;
    private long lastEviction;

    /**
     * @param generationFloor the highest generation that an earlier run of the server may have used
     * @param lastEpoch supplies the last epoch that was allocated. New leases carry it as {@link
     *     LeaseState#since}
     */
    public LeaseTable(LeaseTableConfig config, long generationFloor, LongSupplier lastEpoch) {
        this.config = config;
        this.queues = new LeaseQueues(config, generationFloor, lastEpoch);
        this.lastEpoch = lastEpoch;
    }

    /** Opens a new session with this table's lease term. */
    public void onOpen(SessionId session, long nowNs) {
        var opened = new LeaseSession(session, config.termNs() + config.marginNs(), nowNs);
        Invariant.check(sessions.put(session, opened) == null, "a session opened twice");
    }

    /**
     * Starts the grace period after a server restart, because these sessions may still hold leases.
     * The table grants no other leases until each session has reclaimed or has timed out.
     *
     * @param onRecord the lease term that each session was given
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
     * {@link #UNPRIVILEGED_RECALL_NS_MAX} by returning other leases.
     */
    public void markUnprivileged(SessionId session) {
        Objects.requireNonNull(sessions.get(session)).progress.isUnprivileged = true;
    }

    /**
     * Treats a session whose permissions have shrunk as unprivileged. No writer continues in an
     * earlier epoch, because the session may still have a capability for it.
     */
    public void onNarrowed(SessionId session) {
        markUnprivileged(session);
        lastEviction = lastEpoch.getAsLong();
    }

    /**
     * Returns those of a session's leased inodes that match, and recalls them if the session is
     * active. Leases on file locks stay.
     */
    public List<InodeId> recall(
            SessionId id, Predicate<InodeId> matches, long nowNs, LeaseEffects out) {
        if (!(sessions.get(id) instanceof LeaseSession session)) {
            return List.of();
        }
        List<HeldLease> found =
                session.leases.values().stream()
                        .filter(
                                lease ->
                                        lease.object instanceof InodeId inode
                                                && matches.test(inode))
                        .toList();
        if (session.isActive()) {
            found.forEach(lease -> queues.recall(lease, LeaseMode.NONE, nowNs, out));
            queues.settle(nowNs, out);
        }
        return found.stream().map(lease -> lease.object.inode()).toList();
    }

    /**
     * Restarts the sessions' timeouts. Called while no call has reached this server since its
     * start, because the sessions cannot be considered unresponsive for that time.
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
    public long unresponsiveNs(SessionId id, long nowNs) {
        LeaseSession session = sessions.get(id);
        return session == null ? 0 : nowNs - session.heardNs;
    }

    /** Whether sessions may still reclaim the leases that they held before the restart. */
    public boolean isGrace() {
        return queues.isGrace();
    }

    /** Whether the session exists and is not ending. */
    public boolean isOpen(SessionId session) {
        LeaseSession s = sessions.get(session);
        return s != null && !s.isOver();
    }

    /**
     * Renews a session's leases.
     *
     * @param progress number of steps that the session has made towards returning recalled leases
     * @param reclaimed whether the session has reclaimed all leases that it held before the restart
     * @return false if the session has ended, or is about to be suspended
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

    /**
     * Whether the session may take longer to return its oldest recalled lease. Unreachable nodes
     * are no excuse while a suspended host waits to resume, because all its applications wait for
     * its leases.
     */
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
     * Notes that other sessions need file locks of this one. If it is unresponsive, it is evicted
     * as early as it would be for a recalled lease.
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
     * @return false if the session has ended, or another session has this lease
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

    /**
     * Releases the lease on the file locks of an inode, after its holder has handed the locks over.
     */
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

    /**
     * Evicts a session at the driver's request, because its mount has restarted or its volume is
     * gone.
     */
    public void onEvict(SessionId session, String why, long nowNs, LeaseEffects out) {
        LeaseSession s = sessions.get(session);
        if (s != null && !s.evicting) {
            // A condemned mount opens its next session without having restarted.
            evict(s, s.condemned ? UNRETURNED : why, nowNs, out);
            queues.settle(nowNs, out);
        }
    }

    /** The eviction is recorded. Waiting requests get the leases. */
    public void onEvicted(SessionId session, long nowNs, LeaseEffects out) {
        lastEviction = lastEpoch.getAsLong();
        remove(session, nowNs, out);
    }

    /**
     * Submits a request for leases, or a command. The table responds with granted or refused, now
     * or later.
     *
     * @param token the driver's number for the request, which must not be in use
     * @param needs at most one for each inode; either all of them are of a command, or none is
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
     * Recalls the leases that conflict with a need that the session will probably have soon. Grants
     * nothing.
     */
    public void onExpected(SessionId session, LeaseNeed need, long nowNs, LeaseEffects out) {
        LeaseSession s = sessions.get(session);
        if (s != null
                && s.isActive()
                && !queues.hasSuspendedHolder(need.inode())
                && directHolders(need.inode()) == 0) {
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
     * Registers the WRITE lease on an inode that the session has created under one of its own inode
     * numbers. The session has held WRITE since the creation, so the table grants the lease even
     * above the session's limit (its oldest leases are then recalled), and while other sessions
     * reclaim.
     *
     * @return null if the session has ended, or another session has a lease on the inode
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

    /** Whether the session may still reclaim the leases that it held before the restart. */
    public boolean isReclaiming(SessionId session) {
        LeaseSession s = sessions.get(session);
        return queues.isGrace() && s != null && s.reclaiming;
    }

    /** Number of sessions that hold DIRECT on this file. */
    public int directHolders(InodeId file) {
        return queues.directHolders(file).size();
    }

    /** Recalls all DIRECT leases of a file. */
    public void recallDirect(InodeId file, long nowNs, LeaseEffects out) {
        queues.directHolders(file)
                .forEach(lease -> queues.recall(lease, LeaseMode.NONE, nowNs, out));
    }

    /**
     * Whether the session still holds this grant, and has not been asked to return it. Only such a
     * grant may be sent in a later task than the one that made it.
     */
    public boolean isCurrent(SessionId session, InodeId id, long generation) {
        return sessions.get(session) instanceof LeaseSession s
                && s.isActive()
                && s.leases.get(id) instanceof HeldLease lease
                && lease.generation == generation
                && lease.recallKeep == null;
    }

    /** Inodes on which the session holds WRITE or DIRECT, at most {@code limit}. */
    public List<InodeId> writable(SessionId session, int limit) {
        LeaseSession s = sessions.get(session);
        return s == null
                ? List.of()
                : s.leases.entrySet().stream()
                        .filter(e -> e.getKey() instanceof InodeId)
                        .filter(
                                e ->
                                        e.getValue().mode == LeaseMode.WRITE
                                                || e.getValue().mode == LeaseMode.DIRECT)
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
     * The last epoch that was allocated before the last eviction or suspension, or 0 if there was
     * none.
     */
    public long lastEviction() {
        return lastEviction;
    }

    /** Cancels a request whose caller has stopped waiting. */
    public void onCancel(long token, long nowNs, LeaseEffects out) {
        queues.leave(token);
        queues.settle(nowNs, out);
    }

    /** Returns a lease under which the outcome of every write is known. */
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
        recordEnds(out);
        queues.settle(nowNs, out);
        return state;
    }

    /** Whether the lease moves between sessions again and again. Mounts should not cache then. */
    public boolean isContended(InodeId id, long nowNs) {
        return queues.isContended(id, nowNs);
    }

    /**
     * Returns the limit on the total number of leases if it has caused recalls since this time,
     * otherwise 0.
     */
    public long reachedLimit(long sinceNs) {
        return queues.crowdedNs().stream().anyMatch(atNs -> atNs - sinceNs > 0)
                ? queues.leasesMax()
                : 0;
    }

    /** Changes {@link LeaseTableConfig#leasesMax}. The next tick recalls a surplus. */
    public void setLeasesMax(long count) {
        queues.setLeasesMax(count);
    }

    /** Checks the deadlines, for a server that has no queued calls. */
    public void onTick(long nowNs, LeaseEffects out) {
        onTick(nowNs, nowNs, out);
    }

    /**
     * Checks the deadlines of all sessions.
     *
     * @param servedNs the table has seen all calls that arrived before this time. A later renewal
     *     may still be queued (R10)
     */
    public void onTick(long nowNs, long servedNs, LeaseEffects out) {
        if (queues.isGrace()) {
            for (LeaseSession s : sessions.values()) {
                if (s.reclaiming && !s.isRecording() && servedNs >= reclaimDeadlineNs(s)) {
                    expire(s, "it did not reclaim after the metadata server's restart", nowNs, out);
                }
            }
        }
        for (LeaseSession s : sessions.values()) {
            if (s.isRecording()) {
                continue;
            }
            if (servedNs >= s.livenessDeadlineNs(config)) {
                expire(s, s.condemned ? UNRETURNED : "it is unreachable", nowNs, out);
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

    /** When {@link #onTick} is next due, or {@link Long#MAX_VALUE} if no tick is needed. */
    public long nextDeadlineNs() {
        if (queues.leaseCount() > queues.leasesMax()) {
            return Long.MIN_VALUE;
        }
        long next = Long.MAX_VALUE;
        for (LeaseSession s : sessions.values()) {
            if (!s.isRecording()) {
                next = Math.min(next, s.reclaiming ? reclaimDeadlineNs(s) : Long.MAX_VALUE);
                next = Math.min(next, s.livenessDeadlineNs(config));
                next = Math.min(next, s.stallDeadlineNs(config));
                next = Math.min(next, s.repeatDeadlineNs(config));
            }
        }
        return next;
    }

    /** Whether so many recalled leases are outstanding that no call may request more leases. */
    public boolean isFull() {
        return queues.isFull();
    }

    /**
     * Counts the return of a lease as progress. This is restricted for an unprivileged session,
     * which could otherwise keep one lease indefinitely by returning others: it could acquire them
     * for that purpose, or collect many recalls and respond to them slowly.
     */
    private void noteReturn(HeldLease lease, long nowNs) {
        LeaseSession session = lease.session;
        if (!session.progress.isUnprivileged
                || (lease.recallKeep != null
                        && nowNs - session.oldestRecallNs() < UNPRIVILEGED_RECALL_NS_MAX)) {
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
     * Returns the oldest generation whose cached data can be trusted. A session may use data that
     * it cached under this generation or a later one while the inode has the same version, because
     * every write since then has changed the version.
     */
    public long certainSince() {
        return queues.certainSince();
    }

    int waitingCount() {
        return queues.waitingCount();
    }

    /** Checks the invariants that hold between any two inputs. Walks the whole table. */
    public void invariants() {
        queues.invariants();
    }

    // ---- suspension ----

    /**
     * From now on, the table suspends this session instead of evicting it when it is unresponsive
     * or stalled.
     *
     * @param lastEpoch epoch of its last suspension, or 0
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

    /** Whether the session is suspended, and may have changes that it has not stored. */
    public boolean withholdsChanges(SessionId id) {
        return sessions.get(id) instanceof LeaseSession s
                && s.isAt(Suspension.Stage.SUSPENDED)
                && s.suspension.mayHaveChanges;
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
     * The incarnation of the server as this session sees it. Like a restart, a suspension
     * invalidates the session's earlier calls and replies.
     */
    public long incarnation(SessionId id, long ofServer) {
        return Math.max(
                ofServer,
                sessions.get(id) instanceof LeaseSession s ? s.suspension.incarnation : 0);
    }

    /** Age of the oldest recall to which the session has not responded, or 0. */
    public long recalledNs(SessionId id, long nowNs) {
        return sessions.get(id) instanceof LeaseSession s && !s.recalled.isEmpty()
                ? nowNs - s.oldestRecallNs()
                : 0;
    }

    /**
     * Signals that the suspension is durable. Waiting requests break the leases that block them.
     *
     * @param epoch epoch of the suspension
     * @param incarnation a newly allocated epoch, or 0 for a suspension from an earlier term
     * @param ageNs how long the session has been suspended
     */
    public void onSuspended(
            SessionId id, long epoch, long incarnation, long ageNs, long nowNs, LeaseEffects out) {
        LeaseSession s = sessions.get(id);
        if (s == null || s.evicting) {
            return;
        }
        s.suspension.stage = Suspension.Stage.SUSPENDED;
        s.suspension.mayHaveChanges |= s.reclaiming || s.mayWrite();
        s.suspension.epoch = epoch;
        s.suspension.incarnation = incarnation;
        s.suspension.expiresNs = nowNs + config.evictAfterNs() - ageNs;
        s.condemned = false;
        s.reclaiming = false;
        lastEviction = lastEpoch.getAsLong();
        queues.breakDirect(s);
        queues.cancelRecalls(s);
        maybeEndGrace();
        queues.settle(nowNs, out);
    }

    /**
     * Requests all WRITE leases that a suspended session needs, as in {@link #onRequest}. The
     * session stays suspended until it gets them all at once, so that it blocks nobody while it
     * waits and no deadlock can form.
     */
    public void onBeginResume(
            long token, SessionId id, List<LeaseNeed> needs, long nowNs, LeaseEffects out) {
        enter(token, sessions.get(id), Suspension.Stage.SUSPENDED, needs, nowNs, out);
    }

    /**
     * Ends the reclaims of a session that {@link #isResuming}. The driver then records the
     * resumption and calls {@link #onResumed}.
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
            s.suspension.mayHaveChanges = false;
            s.heardNs = nowNs;
            s.progress.atNs = nowNs;
        }
    }

    private void expire(LeaseSession session, String why, long nowNs, LeaseEffects out) {
        if (session.isAt(Suspension.Stage.SUSPENDED)) {
            evict(session, "it was suspended for longer than evict-after", nowNs, out);
        } else if (session.suspension.allowed) {
            session.suspension.stage = Suspension.Stage.RECORDING;
            end(session, effects -> effects.suspend(session.id, why), nowNs, out);
        } else {
            evict(session, why, nowNs, out);
        }
    }

    // ---- ending ----

    private void evict(LeaseSession session, String why, long nowNs, LeaseEffects out) {
        session.evicting = true;
        end(session, effects -> effects.evict(session.id, why), nowNs, out);
    }

    /**
     * Has a suspension or an eviction recorded, once no active session shares a DIRECT lease with
     * this one. Storage nodes check no leases, so the session can still write in the epochs that it
     * shares with the others. They must all have left those epochs before its file locks can go to
     * anybody else.
     */
    private void end(
            LeaseSession session, Consumer<LeaseEffects> record, long nowNs, LeaseEffects out) {
        ending.put(session, record);
        recallDirectBeside(session, nowNs, out);
        recordEnds(out);
        queues.refuseAll(session, out);
    }

    private void recallDirectBeside(LeaseSession session, long nowNs, LeaseEffects out) {
        for (HeldLease lease : queues.directBeside(session)) {
            if (!lease.session.isRecording()) {
                queues.recall(lease, LeaseMode.NONE, nowNs, out);
            }
        }
    }

    private void recordEnds(LeaseEffects out) {
        for (var each = ending.entrySet().iterator(); each.hasNext(); ) {
            var next = each.next();
            if (queues.directBeside(next.getKey()).stream()
                    .allMatch(lease -> lease.session.isRecording())) {
                next.getValue().accept(out);
                each.remove();
            }
        }
    }

    private void remove(SessionId id, long nowNs, LeaseEffects out) {
        LeaseSession session = sessions.remove(id);
        if (session == null) {
            return;
        }
        session.evicting = true;
        queues.refuseAll(session, out);
        ending.remove(session);
        recallDirectBeside(session, nowNs, out);
        queues.dropAll(session);
        recordEnds(out);
        maybeEndGrace();
        queues.settle(nowNs, out);
    }

    /**
     * The time by which a session must have reclaimed. Renewals extend it only up to a limit,
     * because all other sessions are waiting. A mount does not extend its leases before it has
     * reclaimed them.
     */
    private long reclaimDeadlineNs(LeaseSession session) {
        return Math.min(
                restartedNs
                        + (session.progress.isUnprivileged ? 1 : RECLAIM_TERMS_MAX)
                                * session.livenessTimeoutNs,
                session.heardNs + session.livenessTimeoutNs);
    }

    private void maybeEndGrace() {
        if (queues.isGrace() && sessions.values().stream().noneMatch(s -> s.reclaiming)) {
            queues.endGrace();
        }
    }
}
