package org.keelfs.client.lock;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FsException;
import org.keelfs.client.lock.LockedInode.Waiter;
import org.keelfs.client.meta.RestartedServer;
import org.keelfs.lock.LockAnswer;
import org.keelfs.lock.LockAnswer.Status;
import org.keelfs.lock.LockOp;
import org.keelfs.lock.RangeLock;
import org.keelfs.model.InodeId;
import org.keelfs.wire.proto.MetadataProto.LockNoticeRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The inodes with locks of this mount, and events from outside: recalls of delegations, ends of
 * waits, a lost session, a restarted server. Thread-safe.
 */
public final class LockedInodes {
    private static final Logger LOG = LoggerFactory.getLogger(LockedInodes.class);

    private final LockCalls calls;
    private final Executor blocking;
    private final int host;
    private final ConcurrentHashMap<InodeId, LockedInode> inodes = new ConcurrentHashMap<>();
    private final AtomicLong lastWaiter = new AtomicLong();
    private final LongAdder ranges = new LongAdder();
    private final AtomicLong exposedNs = new AtomicLong(Long.MIN_VALUE);

    /** Handles whose locks were lost, with the processes that still rely on the locks. */
    private final Map<Long, List<Integer>> lostHandles = new ConcurrentHashMap<>();

    LockedInodes(LockCalls calls, Executor blocking, int host) {
        this.calls = calls;
        this.blocking = blocking;
        this.host = host;
    }

    /** Locked ranges of all inodes. */
    long rangeCount() {
        return ranges.sum();
    }

    boolean isLost(long handle) {
        return !lostHandles.isEmpty() && lostHandles.containsKey(handle);
    }

    /** The processes that have lost a lock, until they close its handle. */
    public List<Integer> processesWithLostLocks() {
        return lostHandles.values().stream().flatMap(List::stream).distinct().toList();
    }

    void onReleased(long handle) {
        if (!lostHandles.isEmpty()) {
            lostHandles.remove(handle);
        }
    }

    // ---- events ----

    /** Runs on a thread that may wait. */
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
                // The notice counts only without a newer request and without a loss of the
                // session since. Otherwise the waiting call asks again.
                boolean now =
                        notice.getGranted()
                                && waiter.sequence == s.lastSequence
                                && s.sent == null
                                && calls.isInTime()
                                && calls.isCurrent(notice.getSession());
                if (now) {
                    s.got(waiter.want, waiter.want.lock(notice.getSession(), host));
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
        // The answer to an open request may be a delegation.
        calls.finish(s);
        List<RangeLock> locks;
        synchronized (s) {
            if (!s.delegated && !always) {
                return;
            }
            s.endDelegation();
            s.stopLocalWaits();
            locks = s.own.held();
        }
        var _ = calls.request(s, new LockOp.HandOver(locks));
    }

    /** The session is gone, and all locks with it. Called before there is a new session. */
    public void onSessionLost() {
        calls.onSessionLost();
        for (LockedInode s : inodes.values()) {
            boolean _ = lose(s);
        }
    }

    /** Returns whether a program had locks. */
    private boolean lose(LockedInode s) {
        synchronized (s) {
            return markLost(s, s.own.held(), s.lose());
        }
    }

    private boolean markLost(LockedInode s, List<RangeLock> held, List<Long> handles) {
        if (!handles.isEmpty()) {
            LOG.error("{}: file locks are lost; their handles get EIO from now on", s.inode);
            List<Integer> processes =
                    held.stream().map(lock -> (int) lock.process()).distinct().toList();
            handles.forEach(handle -> lostHandles.put(handle, processes));
        }
        return !handles.isEmpty();
    }

    /**
     * The file has lost bytes, so the holders of its locks must not go on. The server still has the
     * locks, and learns of their end later.
     */
    public void revoke(InodeId id) {
        if (find(id) instanceof LockedInode s) {
            synchronized (s) {
                if (markLost(s, s.own.held(), s.lockingHandles())) {
                    s.own.held().forEach(lock -> s.giveUp(lock.owner()));
                    s.stopLocalWaits();
                    calls.finishLater(s);
                }
            }
        }
    }

    /**
     * The last time at which a program held a lock that another mount may have got since, by {@link
     * System#nanoTime}.
     */
    public OptionalLong lastExposedNs() {
        long ns = exposedNs.get();
        return ns == Long.MIN_VALUE ? OptionalLong.empty() : OptionalLong.of(ns);
    }

    /** Reclaims all locks from a restarted server, within its grace period. Waits. */
    public void reclaimAll(RestartedServer server) {
        reclaimAll(server, _ -> {});
    }

    /**
     * The same, also after a suspension.
     *
     * @param onLost gets each inode on which programs have lost locks
     */
    public void reclaimAll(RestartedServer server, Consumer<InodeId> onLost) {
        List<Runnable> reclaims = new ArrayList<>();
        for (LockedInode s : inodes.values()) {
            LockOp.Reclaim op = reclaim(s, server.hasSuspended());
            if (op != null) {
                reclaims.add(() -> reclaim(s, op, server, onLost));
            }
        }
        RestartedServer.runAll(reclaims, blocking);
        for (LockedInode s : inodes.values()) {
            synchronized (s) {
                s.waiters.values().forEach(Waiter::wakeToAskAgain);
            }
        }
    }

    private void reclaim(
            LockedInode s, LockOp.Reclaim op, RestartedServer server, Consumer<InodeId> onLost) {
        LockAnswer answer = calls.reclaim(s, op, server);
        if (answer != null && answer.status() != Status.DONE && lose(s)) {
            onLost.accept(s.inode);
        }
    }

    private static LockOp.@Nullable Reclaim reclaim(LockedInode s, boolean resumes) {
        synchronized (s) {
            if (s.own.isIdle() && !(resumes && s.guardsRelease())) {
                // An idle delegation is not worth a reclaim, because all other mounts wait.
                s.endDelegation();
                return null;
            }
            return s.delegated
                    ? new LockOp.Reclaim(List.of(), true)
                    : new LockOp.Reclaim(s.toReclaim(), false);
        }
    }

    // ---- the table ----

    @Nullable LockedInode find(InodeId id) {
        return inodes.get(id);
    }

    /** Adds a call to its inode, which stays in the table until the call leaves. */
    Waiter enter(LockWant want, boolean tests) {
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

    /** Removes the inodes whose delegation has ended with a server or a session. Never waits. */
    public void sweep() {
        inodes.values().forEach(this::forgetIfIdle);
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
        return new LockedInode(
                id, inodes, ranges::add, ns -> exposedNs.accumulateAndGet(ns, Math::max));
    }

    /** Releases an inode that {@link #locked} returned. */
    void unlock(LockedInode s) {
        s.endRequests();
    }
}
