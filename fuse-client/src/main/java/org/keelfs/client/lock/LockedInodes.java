package org.keelfs.client.lock;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.function.LongFunction;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FsException;
import org.keelfs.client.api.Job;
import org.keelfs.client.lock.LockHolders.Holder;
import org.keelfs.client.lock.LockedInode.LostLock;
import org.keelfs.client.lock.LockedInode.Waiter;
import org.keelfs.client.meta.RestartedServer;
import org.keelfs.client.restart.Fact;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.client.restart.MountRecord.Facts;
import org.keelfs.lock.LockOp;
import org.keelfs.lock.LockResult;
import org.keelfs.lock.LockResult.Status;
import org.keelfs.lock.RangeLock;
import org.keelfs.model.InodeId;
import org.keelfs.wire.proto.MetadataProto.LockNoticeRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The table of inodes on which this mount has file locks. It also handles the external events that
 * affect these locks: the recall of a delegation, the end of a wait at the server, the loss of the
 * session, and a server restart. When a lock is lost, it stops the job that held it and discards
 * the job's unsaved changes. Thread-safe.
 */
public final class LockedInodes {
    private static final Logger LOG = LoggerFactory.getLogger(LockedInodes.class);

    private final LockCalls calls;
    private final UnlockBarrier barrier;
    private final Executor blocking;
    private final int host;
    private final ConcurrentHashMap<InodeId, LockedInode> inodes = new ConcurrentHashMap<>();
    private final AtomicLong lastWaiter = new AtomicLong();
    private final LongAdder ranges = new LongAdder();

    /** Open handles whose locks were lost. */
    private final Set<Long> lostHandles = ConcurrentHashMap.newKeySet();

    private final MountRecord record;

    LockedInodes(
            LockCalls calls,
            UnlockBarrier barrier,
            Executor blocking,
            int host,
            MountRecord record) {
        this.record = record;
        this.calls = calls;
        this.barrier = barrier;
        this.blocking = blocking;
        this.host = host;
    }

    /** Connects the locks with the changes that they guard. Called once, before the first lock. */
    public void connect(LockedChanges changes) {
        barrier.connect(changes);
    }

    /** Locked ranges of all inodes. */
    long rangeCount() {
        return ranges.sum();
    }

    /** Whether a job holds a lock on this inode, or has unsaved changes under one. Never waits. */
    public boolean isReliedOn(InodeId id) {
        if (!(find(id) instanceof LockedInode s)) {
            return false;
        }
        var _ = barrier.unsaved(s);
        synchronized (s) {
            return !s.own.isIdle() || !s.waiters.isEmpty() || s.holders.guardsRelease();
        }
    }

    boolean isLost(long handle) {
        return !lostHandles.isEmpty() && lostHandles.contains(handle);
    }

    void onReleased(long handle) {
        if (!lostHandles.isEmpty() && lostHandles.remove(handle)) {
            record.remove(new Fact.LostLock(handle));
        }
    }

    /** Makes a handle fail with EIO until it is closed, because its locks are lost. */
    public void markLost(long handle) {
        record.add(new Fact.LostLock(handle));
        lostHandles.add(handle);
    }

    /** Like {@link #markLost}, for each handle through which this file is locked. Never waits. */
    public void markAllLost(InodeId id) {
        if (find(id) instanceof LockedInode s) {
            synchronized (s) {
                s.lockingHandles().forEach(this::markLost);
            }
        }
    }

    // ---- restarts ----

    /**
     * Takes over the locks of the previous process, before any event can concern them.
     *
     * @param firstNumber above the numbers of all earlier requests and waits of the session
     * @param inodeOf gives the inode of a handle, or null if the handle was being closed
     */
    public void inherit(
            Facts facts,
            long firstNumber,
            LongFunction<@Nullable InodeId> inodeOf,
            IntFunction<Job> jobOf) {
        calls.sequence.set(firstNumber);
        lastWaiter.set(firstNumber);
        facts.of(Fact.LostLock.class).forEach(lock -> markLost(lock.handle()));
        RecordedLocks.of(facts, inodeOf)
                .forEach(
                        (inode, locks) -> {
                            LockedInode s = made(inode);
                            synchronized (s) {
                                s.inherit(locks, jobOf);
                            }
                            inodes.put(inode, s);
                        });
    }

    /** Tells the server which locks this process has taken over. Never waits. */
    public void onTakenOver() {
        List<Runnable> requests =
                inodes.values().stream()
                        .<Runnable>map(s -> () -> calls.finishInBackground(s))
                        .toList();
        blocking.execute(() -> RestartedServer.runAll(requests, blocking));
    }

    // ---- events ----

    /** Handles a lock notice from the server. Runs on a thread that may wait. */
    public void onNotice(LockNoticeRequest notice) {
        var id = new InodeId(notice.getInode());
        if (notice.getHandOver()) {
            onRecall(id);
            return;
        }
        LockedInode s = find(id);
        if (s == null) {
            return;
        }
        synchronized (s) {
            Waiter waiter = s.waiters.get(notice.getWaiter());
            if (waiter != null) {
                // The notice is valid only if there has been no newer request and the session has
                // not been lost since. Otherwise the waiting call asks again.
                boolean now =
                        notice.getGranted()
                                && waiter.sequence == s.lastSequence
                                && s.sent == null
                                && calls.isInTime()
                                && calls.isCurrent(notice.getSession());
                if (now) {
                    s.got(waiter.want, waiter.want.lock(notice.getSession(), host));
                    s.onProof(notice.getProof());
                    waiter.granted = true;
                }
                waiter.wakeToAskAgain();
            } else if (notice.getWaiter() == 0) {
                s.waiters.values().forEach(Waiter::wakeToAskAgain);
            }
        }
    }

    private void onRecall(InodeId id) {
        LockedInode s = locked(id);
        try {
            handOver(s, true);
        } catch (FsException e) {
            LOG.info("{}: locks wait to be handed over: {}", id, e.getMessage());
        } finally {
            unlock(s);
        }
    }

    /**
     * Ends a delegation. The caller has the request lock.
     *
     * @param always tells the server even when there is no delegation
     */
    void handOver(LockedInode s, boolean always) {
        // The reply to an outstanding request may be a delegation.
        calls.finish(s);
        synchronized (s) {
            if (!s.delegated && !always) {
                return;
            }
            s.endDelegation();
            // Locks that are released from now on are unlocked after the hand-over.
            s.pendingOps.add(new LockOp.HandOver(s.own.held()));
        }
        try {
            calls.finish(s);
        } catch (FsException e) {
            calls.finishLater(s);
            throw e;
        }
    }

    /**
     * The session is gone, and all locks and unsaved changes with it. Called before there is a new
     * session.
     */
    public void onSessionLost() {
        calls.onSessionLost();
        for (LockedInode s : inodes.values()) {
            synchronized (s) {
                var _ = stopHolders(s);
                s.holders.forget(s.holders.released());
                s.clear();
            }
        }
    }

    /**
     * Stops the jobs that hold locks on this inode, and returns them. The caller has the monitor.
     */
    private List<LostLock> stopHolders(LockedInode s) {
        List<LostLock> lost = s.takeHolders();
        if (!lost.isEmpty()) {
            LOG.error("{}: file locks are lost; their handles get EIO from now on", s.inode);
        }
        for (LostLock lock : lost) {
            markLost(lock.handle());
            if (lock.holder() instanceof Holder holder) {
                barrier.changes().stop(holder.job(), lock.handle());
            }
        }
        return lost;
    }

    /** Drops the changes under lost locks. That can revoke other locks, so no monitor is held. */
    private void discardChanges(List<LostLock> lost) {
        for (LostLock lock : lost) {
            if (lock.holder() instanceof Holder holder) {
                barrier.changes().discard(holder.job(), holder.sinceNs());
            }
        }
    }

    private void discardChanges(LockedInode s, List<ReleasedLock> lost) {
        lost.forEach(lock -> barrier.changes().discard(lock.job(), lock.sinceNs()));
        synchronized (s) {
            s.holders.forget(lost);
        }
    }

    /**
     * Revokes the locks on a file that has lost data, because their holders must not continue. The
     * server still has the locks, and is told of their release later.
     */
    public void revoke(InodeId id) {
        if (find(id) instanceof LockedInode s) {
            List<LostLock> lost;
            synchronized (s) {
                lost = stopHolders(s);
                if (!lost.isEmpty()) {
                    s.own.held().forEach(lock -> s.giveUp(lock.owner()));
                    s.stopLocalWaits();
                    calls.finishLater(s);
                }
            }
            discardChanges(lost);
        }
    }

    /** Reclaims all locks from a restarted server, within its grace period. Waits. */
    public void reclaimAll(RestartedServer server) {
        reclaimAll(server, _ -> false, _ -> {});
    }

    /**
     * Reclaims all locks from a server that has restarted or has suspended the session. Waits.
     *
     * @param wasBroken whether the suspension has broken the lease of an inode
     * @param onLost receives each inode on which applications have lost locks that they hold
     */
    public void reclaimAll(
            RestartedServer server, Predicate<InodeId> wasBroken, Consumer<InodeId> onLost) {
        List<Runnable> reclaims = new ArrayList<>();
        for (LockedInode s : inodes.values()) {
            // If a released lock may have been granted to another host, and the lease of a file
            // changed under it was broken, that host has missed the changes. They are discarded.
            discardChanges(
                    s,
                    barrier.unsaved(s).stream()
                            .filter(
                                    lock ->
                                            lock.exposed()
                                                    && barrier.changes().unsaved(lock).stream()
                                                            .anyMatch(wasBroken))
                            .toList());
            if (claimOf(s, server.hasSuspended()) instanceof Claim claim) {
                reclaims.add(() -> reclaim(s, claim, server, onLost));
            }
        }
        RestartedServer.runAll(reclaims, blocking);
        for (LockedInode s : inodes.values()) {
            synchronized (s) {
                s.waiters.values().forEach(Waiter::wakeToAskAgain);
            }
        }
    }

    /**
     * The reclaim request for one inode.
     *
     * @param onlyShared whether no job relies on an exclusive lock, held or released
     */
    private record Claim(LockOp.Reclaim op, boolean onlyShared) {}

    /** Returns what to reclaim for this inode, or null if no job relies on its locks. */
    private static @Nullable Claim claimOf(LockedInode s, boolean resumes) {
        synchronized (s) {
            // Idle delegations are skipped, because each reclaim delays all other mounts. After a
            // suspension, another host may hold shared locks beside those of this mount.
            boolean idle = s.own.isIdle() && !s.holders.guardsRelease();
            if (idle || resumes) {
                s.endDelegation();
            }
            if (idle) {
                return null;
            }
            boolean onlyShared =
                    s.own.held().stream().noneMatch(RangeLock::exclusive)
                            && s.holders.released().stream().noneMatch(ReleasedLock::exclusive);
            return new Claim(
                    new LockOp.Reclaim(s.delegated ? List.of() : s.toReclaim(), s.delegated),
                    onlyShared);
        }
    }

    private void reclaim(
            LockedInode s, Claim claim, RestartedServer server, Consumer<InodeId> onLost) {
        LockResult answer = calls.reclaim(s, claim.op, claim.onlyShared, server);
        if (answer == null) {
            return;
        }
        if (answer.status() != Status.DONE) {
            lose(s, onLost);
        } else if (!claim.op.delegated()) {
            // The server has only the locks that are still held, and may grant the released ones.
            List<ReleasedLock> released = barrier.unsaved(s);
            synchronized (s) {
                s.holders.expose(released);
            }
            if (!released.isEmpty()) {
                var _ = barrier.storeLater(released);
            }
        }
    }

    private void lose(LockedInode s, Consumer<InodeId> onLost) {
        List<LostLock> held;
        synchronized (s) {
            held = stopHolders(s);
            s.clear();
        }
        discardChanges(held);
        discardChanges(s, barrier.unsaved(s));
        if (!held.isEmpty()) {
            onLost.accept(s.inode);
        }
    }

    // ---- the table ----

    @Nullable LockedInode find(InodeId id) {
        return inodes.get(id);
    }

    /** Adds a call to its inode, which stays in the table until the call leaves. */
    Waiter enter(RequestedLock want, boolean tests) {
        while (true) {
            LockedInode s = inodes.computeIfAbsent(want.inode(), this::made);
            synchronized (s) {
                if (!s.forgotten) {
                    var waiter = new Waiter(s, lastWaiter.incrementAndGet(), want, tests);
                    s.waiters.put(waiter.number, waiter);
                    return waiter;
                }
            }
        }
    }

    void leave(Waiter waiter) {
        LockedInode s = waiter.inode;
        synchronized (s) {
            s.waiters.remove(waiter.number);
        }
        forgetIfIdle(s);
    }

    /**
     * Forgets released locks whose changes are saved, and inodes whose delegation was lost with a
     * server or a session. Never waits.
     */
    public void sweep() {
        for (LockedInode s : inodes.values()) {
            barrier.sweep(s);
            synchronized (s) {
                s.updateRecord();
            }
            forgetIfIdle(s);
        }
    }

    private void forgetIfIdle(LockedInode s) {
        if (s.requestLock.tryLock()) {
            unlock(s);
        }
    }

    /** Takes the request lock of an inode, until {@link #unlock}. Waits. */
    @SuppressWarnings("LockNotBeforeTry") // the caller's finally calls unlock
    LockedInode locked(InodeId id) {
        while (true) {
            LockedInode s = inodes.computeIfAbsent(id, this::made);
            s.requestLock.lock();
            if (!s.forgotten) {
                return s;
            }
            s.requestLock.unlock();
        }
    }

    private LockedInode made(InodeId id) {
        return new LockedInode(id, inodes, ranges::add, record);
    }

    /** Releases an inode that {@link #locked} returned. */
    void unlock(LockedInode s) {
        s.endRequests();
    }
}
