package org.keelfs.client.lock;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.IntConsumer;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.api.Job;
import org.keelfs.client.lock.LockHolders.Holder;
import org.keelfs.client.restart.Fact;
import org.keelfs.client.restart.Fact.HeldLock;
import org.keelfs.client.restart.Fact.LockedRange;
import org.keelfs.client.restart.Fact.PendingLock;
import org.keelfs.client.restart.Fact.RecentLock;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.client.restart.MountRecord.Cell;
import org.keelfs.lock.InodeLocks;
import org.keelfs.lock.LockOp;
import org.keelfs.lock.LockOwner;
import org.keelfs.lock.RangeLock;
import org.keelfs.model.InodeId;
import org.keelfs.wire.proto.MetadataProto.LockProof;

/**
 * The state of the mount's file locks on one inode: the locks held, the waiting calls, and the
 * operations that have yet to reach the server. {@link #requestLock} is held during a request to
 * the server, so that only one is in flight at a time. The object's own monitor guards everything
 * else. The monitor is taken second, and is never held while waiting for anything but a change of
 * this state.
 */
final class LockedInode {
    /** A request that has had no reply yet. Its caller may have given up. */
    static final class Sent {
        final LockOp op;

        final long session;

        /** The owner's locks on the range before this request. */
        final List<RangeLock> before;

        long sequence;

        Sent(LockOp op, long session, List<RangeLock> before) {
            this.op = op;
            this.session = session;
            this.before = before;
        }
    }

    /** A call that asks for a lock, or tests for one. The call may wait. */
    static final class Waiter {
        final LockedInode inode;
        final long number;
        final RequestedLock want;
        final boolean tests;

        /** The result of a test: the conflicting lock, if any. */
        @Nullable RangeLock conflict;

        /** Sequence number of the request to which the server replied WAITING. */
        long sequence;

        boolean granted;

        boolean mustAskAgain;

        Waiter(LockedInode inode, long number, RequestedLock want, boolean tests) {
            this.inode = inode;
            this.number = number;
            this.want = want;
            this.tests = tests;
        }

        void wakeToAskAgain() {
            mustAskAgain = true;
            inode.notifyAll();
        }
    }

    final InodeId inode;
    final ReentrantLock requestLock = new ReentrantLock();

    /** All locks of this mount, and the waits for delegated locks. */
    final InodeLocks own;

    /** Whether this mount grants the locks itself. */
    boolean delegated;

    /** The server's last signed list of this mount's locks, for a reclaim. */
    volatile LockProof proof = LockProof.getDefaultInstance();

    /** Removed from the table. A thread that still has this object must look the inode up again. */
    volatile boolean forgotten;

    long lastSequence;

    /** Whether a call has waited for the lock of another host since the last unlock. */
    boolean hasWaitedItsTurn;

    final LockHolders holders = new LockHolders();

    @Nullable Sent sent;

    /** Operations that the server must get before any other request. */
    final ArrayDeque<LockOp> pendingOps = new ArrayDeque<>();

    final Map<Long, Waiter> waiters = new LinkedHashMap<>();

    /** Lock owners by handle. Closing a handle releases its flock and OFD locks. */
    private final Map<Long, Set<LockOwner>> byHandle = new LinkedHashMap<>();

    private final ConcurrentHashMap<InodeId, LockedInode> table;
    private final MountRecord record;

    private final Cell known;

    /** What the {@link #record} has of the holders and the request in flight. */
    private final Set<Fact> recorded = new HashSet<>();

    /**
     * Creates the state of an inode without locks.
     *
     * @param table the table in which this object is an entry
     * @param ranges receives each change in the number of locked ranges
     * @param record keeps the locks and their holders for the successor of a crashed process
     */
    LockedInode(
            InodeId inode,
            ConcurrentHashMap<InodeId, LockedInode> table,
            IntConsumer ranges,
            MountRecord record) {
        this.record = record;
        this.own =
                new InodeLocks(
                        (range, change) -> {
                            ranges.accept(change);
                            if (change > 0) {
                                record.add(new LockedRange(inode, range));
                            } else {
                                record.remove(new LockedRange(inode, range));
                            }
                        });
        this.inode = inode;
        this.table = table;
        this.known = record.cell();
        known.set(new Fact.LockedFile(inode));
    }

    /** Releases the request lock. Forgets an inode without locks and waiting calls. */
    void endRequests() {
        synchronized (this) {
            if (isIdle()) {
                forgotten = true;
                table.remove(inode, this);
                updateRecord();
                known.clear();
            }
        }
        requestLock.unlock();
    }

    /** Returns whether this object can be removed from the table. The caller holds both locks. */
    boolean isIdle() {
        return !delegated
                && own.isIdle()
                && waiters.isEmpty()
                && sent == null
                && pendingOps.isEmpty()
                && holders.released().isEmpty();
    }

    /** Records that an application has been granted a lock. */
    void got(RequestedLock want, RangeLock lock) {
        own.put(lock);
        addHolder(want.handle(), lock, want.job(), System.nanoTime());
    }

    private void addHolder(long handle, RangeLock lock, Job job, long sinceNs) {
        holders.onGranted(lock.owner(), job, lock.exclusive(), sinceNs);
        byHandle.computeIfAbsent(handle, _ -> new LinkedHashSet<>()).add(lock.owner());
        updateRecord();
    }

    /** Sets or clears the request that has had no reply. */
    void setSent(@Nullable Sent request) {
        sent = request;
        updateRecord();
    }

    /** Records the holders and the request in flight. The ranges are recorded as they change. */
    void updateRecord() {
        if (!record.isKept()) {
            return;
        }
        Set<Fact> held = new HashSet<>();
        holders.released()
                .forEach(
                        lock ->
                                held.add(
                                        new RecentLock(
                                                inode,
                                                lock.job().id(),
                                                lock.sinceNs(),
                                                lock.untilNs(),
                                                lock.exclusive(),
                                                lock.exposed())));
        if (sent != null && sent.op instanceof LockOp.Lock lock) {
            held.add(new PendingLock(inode, lock.range()));
        }
        forEachHolder(
                (handle, owner, holder) ->
                        held.add(new HeldLock(handle, holder.job().id(), owner, holder.sinceNs())));
        for (Fact lock : held) {
            if (recorded.add(lock)) {
                record.add(lock);
            }
        }
        for (var old = recorded.iterator(); old.hasNext(); ) {
            Fact lock = old.next();
            if (!held.contains(lock)) {
                record.remove(lock);
                old.remove();
            }
        }
    }

    private interface HolderVisitor {
        void visit(long handle, LockOwner owner, Holder holder);
    }

    private void forEachHolder(HolderVisitor visitor) {
        byHandle.forEach(
                (handle, owners) -> {
                    for (LockOwner owner : owners) {
                        if (holders.holder(owner) instanceof Holder holder) {
                            visitor.visit(handle, owner, holder);
                        }
                    }
                });
    }

    /**
     * Takes over the locks of the previous process. The server may have more of them, and waits or
     * a delegation, so it must be told before any other request.
     */
    void inherit(RecordedLocks locks, IntFunction<Job> jobOf) {
        long nowNs = System.nanoTime();
        locks.ranges().forEach(own::put);
        for (HeldLock holder : locks.holders()) {
            // The time may be from another boot, and 0.3.0 has recorded none.
            long sinceNs = holder.sinceNs() - nowNs < 0 ? holder.sinceNs() : nowNs;
            for (RangeLock lock :
                    own.held(new RangeLock(holder.owner(), false, 0, RangeLock.END_MAX, 0))) {
                addHolder(holder.handle(), lock, jobOf.apply(holder.job()), sinceNs);
            }
        }
        for (RecentLock lock : locks.released()) {
            holders.inherit(
                    new ReleasedLock(
                            jobOf.apply(lock.job()),
                            lock.sinceNs(),
                            lock.untilNs(),
                            lock.exclusive(),
                            lock.exposed()));
        }
        updateRecord();
        pendingOps.add(new LockOp.Keep(own.held()));
    }

    /**
     * Records that an application is about to unlock this range. The changes that it made under the
     * lock may not be saved yet.
     */
    void beforeUnlock(RangeLock range) {
        LockOwner owner = range.owner();
        boolean keepsSome =
                (range.start() > 0
                                && own.holdsAny(
                                        new RangeLock(owner, false, 0, range.start() - 1, 0)))
                        || (range.end() < RangeLock.END_MAX
                                && own.holdsAny(
                                        new RangeLock(
                                                owner,
                                                false,
                                                range.end() + 1,
                                                RangeLock.END_MAX,
                                                0)));
        holders.onRelease(owner, keepsSome);
        updateRecord();
    }

    /** Notes an unlock, and returns whether the next turn is probably that of another host. */
    synchronized boolean endTurn() {
        boolean passes = hasWaitedItsTurn && waiters.isEmpty();
        hasWaitedItsTurn = false;
        return passes;
    }

    /** From now on the server grants the locks, also to the calls that wait here. */
    void endDelegation() {
        delegated = false;
        stopLocalWaits();
    }

    /** Grants released locks to the calls that wait here. */
    void settle() {
        InodeLocks.Granted granted;
        while ((granted = own.grantNext()) != null) {
            Waiter waiter = waiters.get(granted.token());
            if (waiter != null) {
                got(waiter.want, granted.lock());
                waiter.granted = true;
                notifyAll();
            }
        }
    }

    /** Makes the calls that wait here ask the server. */
    void stopLocalWaits() {
        for (long token : List.copyOf(own.waits().keySet())) {
            boolean _ = own.leave(token);
            Waiter waiter = waiters.get(token);
            if (waiter != null) {
                waiter.wakeToAskAgain();
            }
        }
    }

    private void forgetOwner(LockOwner owner) {
        byHandle.values().forEach(owners -> owners.remove(owner));
        byHandle.values().removeIf(Set::isEmpty);
    }

    /**
     * Forgets a closed handle and returns its owners, except those that also locked through another
     * handle. The kernel may reuse the identifier of a closed file description for a new one before
     * it reports that the old one was closed. The locks of the old one are then released together
     * with the new one.
     */
    List<LockOwner> release(long handle) {
        Set<LockOwner> owners = byHandle.remove(handle);
        updateRecord();
        return owners == null
                ? List.of()
                : owners.stream()
                        .filter(o -> byHandle.values().stream().noneMatch(set -> set.contains(o)))
                        .toList();
    }

    /**
     * Releases all locks of the owner. Without a delegation, an unlock is queued for the server.
     */
    void giveUp(LockOwner owner) {
        forgetOwner(owner);
        holders.onRelease(owner, false);
        updateRecord();
        if (own.holdsAny(owner)) {
            own.remove(owner);
            if (!delegated) {
                pendingOps.add(new LockOp.Unlock(owner, 0, RangeLock.END_MAX));
            }
        }
    }

    /** Returns whether the server has yet to be told of locks that the owner has released. */
    boolean isGivingUp(LockOwner owner) {
        boolean now = sent != null && isUnlock(sent.op, owner);
        return now || pendingOps.stream().anyMatch(op -> isUnlock(op, owner));
    }

    /**
     * Returns whether a lock request of this owner is still awaiting its reply. The server may have
     * converted the owner's lock, or released it in order to convert it.
     */
    boolean isChanging(LockOwner owner) {
        return sent != null
                && sent.op instanceof LockOp.Lock lock
                && lock.range().owner().equals(owner);
    }

    /**
     * Returns the locks to reclaim from a restarted server. These exclude what a conversion without
     * a reply would release, because the previous server may have applied it and granted the
     * released part to another mount. The conversion request is sent again.
     */
    List<RangeLock> toReclaim() {
        if (sent == null || !(sent.op instanceof LockOp.Lock lock)) {
            return own.held();
        }
        var certain = new InodeLocks();
        own.held().forEach(certain::put);
        certain.beginConversion(lock.range());
        return certain.held();
    }

    private static boolean isUnlock(LockOp op, LockOwner owner) {
        return op instanceof LockOp.Unlock unlock && unlock.range().owner().equals(owner);
    }

    List<Long> lockingHandles() {
        return byHandle.keySet().stream().filter(this::isLocking).toList();
    }

    boolean isLocking(long handle) {
        return byHandle.getOrDefault(handle, Set.of()).stream().anyMatch(own::holdsAny);
    }

    /** A lock that a job held through a handle until it was lost. */
    record LostLock(long handle, @Nullable Holder holder) {}

    /** Forgets who holds the present locks, because these are lost. Returns their holders. */
    List<LostLock> takeHolders() {
        List<LostLock> lost = new ArrayList<>();
        Map<LockOwner, Holder> all = holders.takeHolders();
        byHandle.forEach(
                (handle, owners) ->
                        owners.stream()
                                .filter(own::holdsAny)
                                .forEach(owner -> lost.add(new LostLock(handle, all.get(owner)))));
        return lost;
    }

    /** All locks are lost, and the server knows none of them. */
    void clear() {
        endDelegation();
        own.held().forEach(own::remove);
        byHandle.clear();
        setSent(null);
        pendingOps.clear();
        waiters.values().forEach(Waiter::wakeToAskAgain);
    }

    synchronized void onProof(LockProof next) {
        if (next.getNumber() > proof.getNumber()) {
            proof = next;
        }
    }
}
