package org.keelfs.metadata.lease.table;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;
import org.keelfs.model.Leasable;
import org.keelfs.model.SessionId;

/**
 * Resolves lease conflicts. For each inode it keeps the current leases and a queue of waiting
 * requests. It recalls the leases that block the first request of a queue, and grants a request
 * once all its needs can be met together. Owned by the lease table.
 */
final class LeaseQueues {
    /*
     * A request waits in the queues of all its inodes, and one number orders the requests in all
     * queues. The oldest request is therefore first in all its queues, and two requests never wait
     * for each other. Only the first request of a queue causes recalls, because a recall for a
     * later one would take the lease away from the first.
     *
     * Two kinds of requests bypass the queue, because a session may need them before it can return
     * a lease. A session that holds WRITE on an inode runs commands on it at once. A command is
     * urgent, and goes before all others, when its session must return a WRITE lease that the
     * command needs. Commands hold no lease, so they never block the others for long.
     */

    /**
     * Size of a batch of recalls. A mount can return the leases of this many already flushed files
     * in the tenth of a second before the next tick.
     */
    private static final int RECALLED_TOGETHER_MAX = 1_000;

    /**
     * Maximum number of recall batches per tick. This frees more leases than the server can grant
     * in the same time.
     */
    private static final int ASKED_TOGETHER_MAX = 16;

    private final LeaseTableConfig config;
    private final Map<Leasable, LeasedInode> inodes = new LinkedHashMap<>();
    private final Map<Long, LeaseRequest> requests = new LinkedHashMap<>();
    private final Map<Long, LeaseRequest> applying = new LinkedHashMap<>();
    private final ArrayDeque<Leasable> touched = new ArrayDeque<>();
    private final Contention contention = new Contention();
    private final LongSupplier lastEpoch;

    private long lastGeneration;

    /** Since this generation, no WRITE lease has ended with a write of unknown outcome. */
    private long certainSince;

    private long leaseCount;
    private long leasesMax;

    /** When leases were last recalled because their total exceeded the limit. */
    private OptionalLong crowdedNs = OptionalLong.empty();

    /**
     * Whether sessions may still reclaim leases. During this grace period a request is granted only
     * if its session already holds a sufficient lease.
     */
    private boolean grace;

    LeaseQueues(LeaseTableConfig config, long generationFloor, LongSupplier lastEpoch) {
        this.config = config;
        this.leasesMax = config.leasesMax();
        this.lastEpoch = lastEpoch;
        this.lastGeneration = generationFloor;
        this.certainSince = generationFloor + 1;
    }

    void beginGrace() {
        grace = true;
    }

    void endGrace() {
        grace = false;
        touched.addAll(inodes.keySet());
    }

    boolean isGrace() {
        return grace;
    }

    long leaseCount() {
        return leaseCount;
    }

    long leasesMax() {
        return leasesMax;
    }

    OptionalLong crowdedNs() {
        return crowdedNs;
    }

    void setLeasesMax(long count) {
        leasesMax = count;
    }

    /**
     * Whether the lease count exceeds the recall threshold by more than a quarter, or by more than
     * half during the grace period.
     */
    boolean isFull() {
        return leaseCount - leasesMax > leasesMax / (grace ? 2 : 4);
    }

    long certainSince() {
        return certainSince;
    }

    int waitingCount() {
        return requests.size();
    }

    /**
     * Returns, for each inode, the sessions that block a waiting session: lease holders, and
     * sessions that are ahead of it in the queue.
     */
    Map<InodeId, Set<SessionId>> blockers(LeaseSession waiting) {
        var blockers = new LinkedHashMap<InodeId, Set<SessionId>>();
        for (LeaseRequest request : requests.values()) {
            if (!request.session.id.equals(waiting.id)) {
                continue;
            }
            for (LeaseNeed need : request.needs) {
                Set<SessionId> others = inode(need.inode()).blockers(request, need.kind());
                if (!others.isEmpty()) {
                    blockers.put(need.inode(), others);
                }
            }
        }
        return blockers;
    }

    /** Grants the request now, or puts it into the queues. */
    void enter(LeaseRequest request, long nowNs, LeaseEffects out) {
        request.session.onUse(request.needs);
        if (passesAtOnce(request)) {
            grant(request, nowNs, out);
        } else {
            Invariant.check(
                    requests.put(request.token, request) == null, "a request token is in use");
            if (request.needs.stream().anyMatch(request.session::makesUrgent)) {
                request.makeUrgent();
            }
            for (LeaseNeed need : request.needs) {
                inode(need.inode()).enqueue(request);
            }
        }
        touchAll(request);
    }

    void leave(long token) {
        LeaseRequest request = requests.remove(token);
        if (request != null) {
            dequeue(request);
            touchAll(request);
        }
    }

    void applied(long token) {
        LeaseRequest request = applying.remove(token);
        Invariant.check(request != null, "a command ended that was not granted");
        if (request != null) {
            for (LeaseNeed need : request.needs) {
                inode(need.inode()).applying.remove(request);
            }
            touchAll(request);
        }
    }

    /**
     * Grants a lease regardless of all limits, and ahead of all waiting requests. Returns null if
     * another session has a conflicting lease.
     */
    @Nullable HeldLease grantAtOnce(LeaseSession session, Leasable id, LeaseMode mode) {
        for (HeldLease lease : inode(id).holders) {
            if (!lease.session.id.equals(session.id) && !lease.mode.isCompatible(mode)) {
                return null;
            }
        }
        return hold(session, id, mode);
    }

    @Nullable HeldLease tryGrant(LeaseSession session, Leasable id, LeaseMode mode) {
        LeasedInode inode = inodes.get(id);
        HeldLease own = inode == null ? null : inode.of(session);
        if (inode != null
                && own != null
                && own.recallKeep == null
                && inode.ownLeaseSuffices(session, LeaseNeed.Kind.of(mode))) {
            return own;
        }
        boolean hasSlot = session.leases.size() < config.leasesPerSessionMax();
        return hasSlot && isFree(inode, session, LeaseNeed.Kind.of(mode))
                ? hold(session, id, mode)
                : null;
    }

    /**
     * Grants WRITE on an inode that the session has created. Returns null if another session has a
     * lease on it.
     */
    @Nullable HeldLease grantMade(LeaseSession session, InodeId id, long nowNs, LeaseEffects out) {
        HeldLease made = grantAtOnce(session, id, LeaseMode.WRITE);
        touch(id);
        recallOverflow(session, nowNs, out);
        return made;
    }

    /** Takes a lease back. Returns what the session keeps: READ under a new generation, or null. */
    @Nullable HeldLease giveBack(HeldLease lease, LeaseReturn how) {
        lease.session.recalled.remove(lease.object);
        touch(lease.object);
        if (how.inDoubt()) {
            certainSince = lastGeneration + 1;
        }
        if (how.keep() != LeaseMode.READ || lease.mode.isShared()) {
            drop(lease);
            return null;
        }
        lease.mode = LeaseMode.READ;
        lease.generation = ++lastGeneration;
        lease.recallKeep = null;
        return lease;
    }

    List<SessionId> against(SessionId session, InodeId id, LeaseMode mode) {
        LeasedInode inode = inodes.get(id);
        return inode == null
                ? List.of()
                : inode.holders.stream()
                        .filter(
                                lease ->
                                        !lease.session.id.equals(session)
                                                && !lease.mode.isCompatible(mode))
                        .map(lease -> lease.session.id)
                        .toList();
    }

    /** The lease on the file locks of an inode, or null. */
    @Nullable HeldLease onLocksOf(InodeId id) {
        LeasedInode locks = inodes.get(new Leasable.Locks(id));
        return locks == null || locks.holders.isEmpty() ? null : locks.holders.getFirst();
    }

    /** Releases a lease on file locks. No request waits for such a lease. */
    void dropLocks(HeldLease lease) {
        drop(lease);
        maybeForget(lease.object);
    }

    List<HeldLease> directHolders(Leasable file) {
        return inodes.get(file) instanceof LeasedInode inode ? inode.directHolders() : List.of();
    }

    /** The DIRECT leases of all sessions on the files on which this session has one. */
    List<HeldLease> directBeside(LeaseSession session) {
        return session.direct.stream().flatMap(file -> directHolders(file).stream()).toList();
    }

    /** Breaks the DIRECT leases of a session, which it never gets back. */
    void breakDirect(LeaseSession session) {
        List.copyOf(session.direct).stream().map(session.leases::get).forEach(this::breakLease);
    }

    void dropAll(LeaseSession session) {
        List.copyOf(session.leases.values()).forEach(this::breakLease);
    }

    /**
     * Revokes a lease that its holder has not returned. The outcome of writes under it is unknown.
     */
    private void breakLease(HeldLease lease) {
        if (lease.mode == LeaseMode.WRITE && lease.object instanceof InodeId) {
            certainSince = lastGeneration + 1;
        }
        drop(lease);
        touch(lease.object);
    }

    boolean isContended(InodeId id, long nowNs) {
        return contention.isContended(id, nowNs);
    }

    void refuseAll(LeaseSession session, LeaseEffects out) {
        List<LeaseRequest> own =
                requests.values().stream().filter(r -> r.session.id.equals(session.id)).toList();
        for (LeaseRequest request : own) {
            requests.remove(request.token);
            dequeue(request);
            touchAll(request);
            refuse(session, request.token, out);
        }
    }

    static void refuse(LeaseSession session, long token, LeaseEffects out) {
        if (session.isOver()) {
            out.refused(token);
        } else {
            out.interrupted(token);
        }
    }

    /**
     * Cancels the recalls of a session that has been suspended, so that only the leases for which a
     * request still waits are broken.
     */
    void cancelRecalls(LeaseSession session) {
        for (HeldLease lease : session.recalled.values()) {
            lease.recallKeep = null;
            touch(lease.object);
        }
        session.recalled.clear();
    }

    void invariants() {
        long count = 0;
        for (LeasedInode inode : inodes.values()) {
            count += inode.holders.size();
            inode.invariants();
            if (!inode.queue.isEmpty() && !grace) {
                checkHeadIsServed(inode);
            }
        }
        Invariant.check(count == leaseCount, "%d leases counted as %d", count, leaseCount);
    }

    /**
     * Checks that no request is forgotten: the first one of a queue must be waiting for a recall,
     * or for its turn in another queue.
     */
    private void checkHeadIsServed(LeasedInode inode) {
        LeaseRequest head = inode.queue.firstEntry().getValue();
        boolean waits = false;
        for (LeaseNeed need : head.needs) {
            LeasedInode other = inode(need.inode());
            waits |= !isReady(head, need);
            if (other.queue.firstEntry().getValue().token == head.token) {
                for (HeldLease lease : other.holders) {
                    boolean asked = lease.recallKeep != null || lease.session.evicting;
                    Invariant.check(
                            !lease.conflicts(head.session, need.kind()) || asked,
                            "a conflicting lease on %s is not recalled",
                            lease.object);
                }
            }
        }
        Invariant.check(waits, "a request that could go on waits");
    }

    // ---- granting ----

    private boolean passesAtOnce(LeaseRequest request) {
        for (LeaseNeed need : request.needs) {
            LeasedInode inode = inodes.get(need.inode());
            boolean own = inode != null && inode.ownLeaseSuffices(request.session, need.kind());
            if (!own && !isFree(inode, request.session, need.kind())) {
                return false;
            }
        }
        return true;
    }

    private boolean isFree(@Nullable LeasedInode inode, LeaseSession session, LeaseNeed.Kind kind) {
        return !grace
                && (inode == null || (inode.queue.isEmpty() && !inode.hasConflict(session, kind)));
    }

    private boolean isReady(LeaseRequest request, LeaseNeed need) {
        LeasedInode inode = inode(need.inode());
        if (inode.ownLeaseSuffices(request.session, need.kind())) {
            return true;
        }
        return !grace
                && inode.queue.firstEntry().getValue().token == request.token
                && !inode.hasConflict(request.session, need.kind());
    }

    /** Makes {@link #settle} check the queue of this inode again. */
    void touch(Leasable id) {
        touched.add(id);
    }

    private void touchAll(LeaseRequest request) {
        request.needs.forEach(need -> touch(need.inode()));
    }

    /**
     * Grants all requests that can continue, and recalls leases for the first one of each queue.
     */
    void settle(long nowNs, LeaseEffects out) {
        while (!touched.isEmpty()) {
            Leasable id = touched.removeFirst();
            LeasedInode inode = inodes.get(id);
            LeaseRequest done = inode == null ? null : firstReady(inode);
            if (done != null) {
                requests.remove(done.token);
                dequeue(done);
                grant(done, nowNs, out);
                touchAll(done);
            } else if (inode != null) {
                recallForHead(inode, nowNs, out);
                maybeForget(id);
            }
        }
    }

    /** The first request whose needs are all met, or null. */
    private @Nullable LeaseRequest firstReady(LeasedInode inode) {
        for (LeaseRequest request : inode.queue.values()) {
            if (isReady(request)) {
                return request;
            }
        }
        return null;
    }

    /** Whether all needs are met. The check starts with the need that was unmet last time. */
    private boolean isReady(LeaseRequest request) {
        int count = request.needs.size();
        for (int i = 0; i < count; i++) {
            int at = (request.unmet + i) % count;
            if (!isReady(request, request.needs.get(at))) {
                request.unmet = at;
                return false;
            }
        }
        return true;
    }

    private void grant(LeaseRequest request, long nowNs, LeaseEffects out) {
        if (request.session.isAt(Suspension.Stage.SUSPENDED)) {
            request.session.suspension.stage = Suspension.Stage.RESUMING;
            request.session.wantedNs = null;
        }
        List<LeaseState> leases = new ArrayList<>(request.needs.size());
        for (LeaseNeed need : request.needs) {
            InodeId id = need.inode();
            if (need.kind().isCommand()) {
                inode(id).applying.add(request);
                leases.add(LeaseState.none(id));
                continue;
            }
            leases.add(hold(request.session, id, need.kind().mode()).state());
        }
        if (request.isCommand()) {
            applying.put(request.token, request);
        }
        out.granted(request.token, leases);
        recallOverflow(request.session, nowNs, out);
    }

    /** Gives the session at least this mode. */
    private HeldLease hold(LeaseSession session, Leasable id, LeaseMode mode) {
        HeldLease lease = session.leases.get(id);
        if (lease == null) {
            List<HeldLease> joined = directHolders(id);
            long since = joined.isEmpty() ? lastEpoch.getAsLong() : joined.getFirst().since;
            lease = new HeldLease(session, id, mode, since);
            if (mode == LeaseMode.DIRECT) {
                session.direct.add(id);
            }
            lease.generation = ++lastGeneration;
            session.leases.put(id, lease);
            inode(id).holders.add(lease);
            leaseCount++;
        } else if (!lease.mode.covers(mode)) {
            lease.mode = mode;
            lease.generation = ++lastGeneration;
        }
        lease.grantedNs = session.heardNs;
        return lease;
    }

    // ---- recalling ----

    private void recallForHead(LeasedInode inode, long nowNs, LeaseEffects out) {
        if (inode.queue.isEmpty() || grace) {
            return;
        }
        LeaseRequest head = inode.queue.firstEntry().getValue();
        var need = new LeaseNeed(inode.id.inode(), head.kindFor(inode.id.inode()));
        if (recallFor(head.session, need, nowNs, out) && !need.kind().isCommand()) {
            contention.onHandOver(need.inode(), nowNs);
        }
    }

    /**
     * Recalls the leases that conflict with this need. Returns whether any of them had not been
     * recalled before.
     */
    boolean recallFor(LeaseSession session, LeaseNeed need, long nowNs, LeaseEffects out) {
        LeasedInode inode = inodes.get(need.inode());
        if (inode == null || grace) {
            return false;
        }
        boolean first = false;
        LeaseMode keep = need.kind().mode() == LeaseMode.READ ? LeaseMode.READ : LeaseMode.NONE;
        for (HeldLease lease : List.copyOf(inode.holders)) {
            if (lease.conflicts(session, need.kind())) {
                first |= lease.recallKeep == null;
                recall(lease, lease.mode == LeaseMode.WRITE ? keep : LeaseMode.NONE, nowNs, out);
            }
        }
        return first;
    }

    /** Whether a suspended session has a lease on the inode. */
    boolean hasSuspendedHolder(InodeId id) {
        return inodes.get(id) instanceof LeasedInode inode
                && inode.holders.stream()
                        .anyMatch(lease -> lease.session.isAt(Suspension.Stage.SUSPENDED));
    }

    /** Whether a suspended session waits for a recalled lease of this one. */
    boolean holdsUpResumption(LeaseSession holder) {
        return requests.values().stream()
                .filter(request -> request.session.isAt(Suspension.Stage.SUSPENDED))
                .flatMap(request -> request.needs.stream())
                .anyMatch(need -> holder.recalled.containsKey(need.inode()));
    }

    void recall(HeldLease lease, LeaseMode keep, long nowNs, RecallEffects out) {
        LeaseSession session = lease.session;
        if (session.isAt(Suspension.Stage.SUSPENDED)) {
            breakLease(lease);
            return;
        }
        if (session.evicting || (lease.recallKeep != null && keep.covers(lease.recallKeep))) {
            return;
        }
        if (lease.recallKeep == null) {
            lease.recalledNs = nowNs;
            if (session.recalled.isEmpty()) {
                session.recallsSentNs = nowNs;
            }
            session.recalled.put(lease.object, lease);
        }
        lease.recallKeep = keep;
        out.recall(session.id, lease.object, lease.generation, keep);
        if (lease.mode == LeaseMode.WRITE && lease.object instanceof InodeId inode) {
            makeUrgent(session, inode);
        }
    }

    /**
     * Moves the session's commands on this inode to the front of their queues, because the session
     * may need them to complete before it can return the lease.
     */
    private void makeUrgent(LeaseSession session, InodeId id) {
        for (LeaseRequest request : List.copyOf(requests.values())) {
            boolean concerned =
                    request.session.id.equals(session.id)
                            && !request.isUrgent()
                            && request.isCommandOn(id);
            if (concerned) {
                dequeue(request);
                request.makeUrgent();
                for (LeaseNeed need : request.needs) {
                    inode(need.inode()).enqueue(request);
                }
                touchAll(request);
            }
        }
    }

    /**
     * Recalls the oldest leases of a session that is over its limit. It recalls a few more than
     * necessary, because finding the oldest requires a search.
     */
    private void recallOverflow(LeaseSession session, long nowNs, LeaseEffects out) {
        int over = session.kept() - config.leasesPerSessionMax();
        if (over > 0) {
            recallOldest(session, over + config.leasesPerSessionMax() / 256, nowNs, out);
        }
    }

    /** Keeps the memory for all leases bounded, however many sessions there are. */
    void recallSurplus(Collection<LeaseSession> sessions, long nowNs, LeaseEffects out) {
        if (leaseCount <= leasesMax) {
            return;
        }
        crowdedNs = OptionalLong.of(nowNs);
        long surplus = -leasesMax;
        for (LeaseSession session : sessions) {
            surplus += session.kept();
        }
        // Mounts return their leases in parallel, so several are asked at once.
        for (int i = 0; i < sessions.size() && i < ASKED_TOGETHER_MAX && surplus > 0; i++) {
            LeaseSession most =
                    Collections.max(sessions, Comparator.comparingInt(LeaseSession::kept));
            long count = Math.min(surplus, RECALLED_TOGETHER_MAX);
            recallOldest(most, count, nowNs, out);
            surplus -= count;
        }
    }

    private void recallOldest(LeaseSession session, long count, long nowNs, LeaseEffects out) {
        List<HeldLease> oldest =
                session.leases.values().stream()
                        .filter(lease -> lease.recallKeep == null)
                        // The lock table accepts no hand-over during the grace period.
                        .filter(lease -> !grace || lease.object instanceof InodeId)
                        .limit(count)
                        .toList();
        oldest.forEach(lease -> recall(lease, LeaseMode.NONE, nowNs, out));
    }

    void resendRecalls(LeaseSession session, long nowNs, LeaseEffects out) {
        session.recallsSentNs = nowNs;
        for (HeldLease lease : session.recalled.values()) {
            LeaseMode keep = lease.recallKeep == null ? LeaseMode.NONE : lease.recallKeep;
            out.recall(session.id, lease.object, lease.generation, keep);
        }
    }

    private void drop(HeldLease lease) {
        lease.session.leases.remove(lease.object);
        lease.session.recalled.remove(lease.object);
        lease.session.direct.remove(lease.object);
        inode(lease.object).holders.remove(lease);
        lease.recallKeep = null;
        leaseCount--;
    }

    private void dequeue(LeaseRequest request) {
        for (LeaseNeed need : request.needs) {
            inode(need.inode()).dequeue(request);
        }
    }

    private LeasedInode inode(Leasable id) {
        return inodes.computeIfAbsent(id, LeasedInode::new);
    }

    private void maybeForget(Leasable id) {
        LeasedInode inode = inodes.get(id);
        if (inode != null && inode.isIdle()) {
            inodes.remove(id);
        }
    }
}
