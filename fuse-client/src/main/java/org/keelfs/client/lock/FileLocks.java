package org.keelfs.client.lock;

import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Deadlines;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.lock.LockedInode.Waiter;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.lock.LockKind;
import org.keelfs.lock.LockOp;
import org.keelfs.lock.LockOwner;
import org.keelfs.lock.LockResult;
import org.keelfs.lock.LockResult.Status;
import org.keelfs.lock.LockTableConfig;
import org.keelfs.lock.RangeLock;
import org.keelfs.model.InodeId;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Implements flock(2) and fcntl(2) locks for a mount. While no other mount locks an inode, the
 * mount holds a delegation and grants its locks locally; all other locks are granted by the
 * metadata server. A blocked fcntl(2) lock always waits at the server, because only the server
 * knows all waiters (docs/decisions/0010). Thread-safe.
 *
 * <p>Methods that begin with "try" never wait.
 */
public final class FileLocks {
    private static final Logger LOG = LoggerFactory.getLogger(FileLocks.class);

    /** A waiting call asks again after this time, in case a notice was lost. */
    private static final long WAIT_POLL_MS = 10_000;

    /** A call that waits for a hand-over asks again after this time, and checks its deadline. */
    private static final long RECALL_POLL_MS = 1_000;

    /**
     * Maximum number of locked ranges over all files. Each takes 100 bytes here, and may take as
     * much at the server.
     */
    static final int ALL_RANGES_MAX = 100_000;

    private final LockCalls calls;
    private final LockedInodes inodes;
    private final int host;
    private final Deadlines deadlines;

    /**
     * Creates the lock manager of a mount.
     *
     * @param blocking runs tasks that wait, each on its own thread
     * @param host number that distinguishes the process ids of this host from those of others
     * @param record keeps the locks for the successor of a crashed process
     */
    public FileLocks(
            MetadataSession session,
            Executor blocking,
            int host,
            long operationTimeoutMs,
            MountRecord record) {
        var barrier = new UnlockBarrier(session, blocking);
        this.calls = new LockCalls(session, barrier, blocking);
        this.inodes = new LockedInodes(calls, barrier, blocking, host, record);
        this.host = host;
        this.deadlines = new Deadlines(operationTimeoutMs, session.deadlines().progress());
    }

    /**
     * Checks that no lock of this handle was lost with the session, because the application must
     * not continue in that case.
     *
     * @throws FsException EIO when a lock of this handle is lost
     */
    public void check(long handle) {
        if (inodes.isLost(handle)) {
            throw new FsException(Errno.EIO, "a lock was lost in a conflict or a crash");
        }
    }

    /** Whether {@link #check} fails for this handle. */
    public boolean isLost(long handle) {
        return inodes.isLost(handle);
    }

    /** Receives notices about locks, and changes of the session. */
    public LockedInodes events() {
        return inodes;
    }

    // ---- acquiring ----

    /**
     * Tries to grant a lock without asking the server.
     *
     * @return false when the call has to wait
     * @throws FsException EAGAIN when another lock conflicts with this one, and the call must not
     *     wait
     */
    public boolean tryLock(RequestedLock want) {
        check(want.handle());
        LockedInode s = inodes.find(want.inode());
        if (inodes.rangeCount() >= ALL_RANGES_MAX && (s == null || !holds(s, want))) {
            throw new FsException(Errno.ENOLCK);
        }
        if (s == null) {
            return false;
        }
        synchronized (s) {
            RangeLock wanted = want.lock(calls.sessionId(), host);
            if (s.own.holdsAny(wanted)
                    && !s.own.holds(wanted)
                    && (!want.exclusive() || want.kind() == LockKind.FLOCK)) {
                s.holders.onRelease(wanted.owner(), true);
            }
            return calls.isInTime() && tryLockHere(s, want, wanted);
        }
    }

    private boolean holds(LockedInode s, RequestedLock want) {
        synchronized (s) {
            return s.own.holds(want.lock(calls.sessionId(), host));
        }
    }

    /** Returns false when the call has to wait or to ask the server. The inode's lock is held. */
    private static boolean tryLockHere(LockedInode s, RequestedLock want, RangeLock wanted) {
        if (s.forgotten) {
            return false;
        }
        boolean held = s.own.holds(wanted) && !s.isChanging(wanted.owner());
        if (held || !s.delegated) {
            if (held) {
                s.got(want, wanted);
            }
            return held;
        }
        if (s.own.rangeCount() >= LockTableConfig.RANGES_MAX) {
            throw new FsException(Errno.ENOLCK);
        }
        if (wanted.owner().kind() == LockKind.FLOCK) {
            s.own.remove(wanted.owner()); // A conversion releases the old lock first (flock(2)).
        }
        boolean free = s.own.conflict(wanted) == null;
        if (free) {
            s.got(want, wanted);
        }
        s.settle();
        if (!free && !want.waits()) {
            throw new FsException(Errno.EAGAIN);
        }
        return free;
    }

    /**
     * Acquires a lock, waiting if necessary.
     *
     * @throws FsException EAGAIN when another lock conflicts with this one, and the call must not
     *     wait; EDEADLK, EINTR, ENOLCK
     */
    public void lock(RequestedLock want) {
        var _ = ask(want, false);
    }

    /**
     * Returns a lock that conflicts with the requested one, or null. Its owner and process id are 0
     * when they have no meaning on this host. May wait.
     */
    public @Nullable RangeLock conflict(RequestedLock want) {
        check(want.handle());
        return ask(want, true).conflict;
    }

    private Waiter ask(RequestedLock want, boolean tests) {
        long deadlineNs = deadlines.next();
        Waiter waiter = inodes.enter(want, tests);
        try {
            while (true) {
                if (!tests) {
                    check(want.handle());
                }
                Step step = attempt(waiter);
                if (step == Step.DONE) {
                    return waiter;
                }
                if (step == Step.RECALLING && !want.waits() && deadlines.isOver(deadlineNs)) {
                    throw new FsException(
                            Errno.EIO, want.inode() + ": another mount is unreachable");
                }
                if (step != Step.AGAIN && await(waiter, step)) {
                    return waiter;
                }
            }
        } catch (InterruptedException e) {
            if (!giveUp(waiter)) {
                throw new FsException(Errno.EINTR, "interrupted while waiting for a lock");
            }
            return waiter;
        } catch (FsException e) {
            // The interrupted request may be another one, and the server still has this wait.
            if (e.errno() != Errno.EINTR || !giveUp(waiter)) {
                throw e;
            }
            return waiter;
        } finally {
            inodes.leave(waiter);
        }
    }

    private enum Step {
        DONE,
        AGAIN,
        /** Wait until another owner unlocks. */
        WAITING,
        /** Wait until another mount has handed over its locks. */
        RECALLING
    }

    private Step attempt(Waiter waiter) throws InterruptedException {
        LockedInode s = waiter.inode;
        s.requestLock.lockInterruptibly();
        try {
            calls.finish(s);
            RangeLock wanted = waiter.want.lock(calls.sessionId(), host);
            Step here = attemptHere(wanted, waiter);
            if (here != null) {
                return here;
            }
            inodes.handOver(s, false);
            LockOp op =
                    waiter.tests
                            ? new LockOp.Test(wanted)
                            : new LockOp.Lock(wanted, waiter.want.waits(), waiter.number);
            LockResult answer = calls.request(s, op);
            return answer == null ? Step.AGAIN : step(wanted, waiter, answer);
        } catch (FsException e) {
            boolean keepsWaiting = waiter.sequence != 0 && e.errno() == Errno.EIO;
            if (!keepsWaiting) {
                throw e;
            }
            LOG.debug("{}: still waits for a lock: {}", s.inode, e.getMessage());
            return Step.WAITING;
        } finally {
            s.requestLock.unlock();
        }
    }

    /** Returns null when the server must decide. */
    private @Nullable Step attemptHere(RangeLock wanted, Waiter waiter) {
        LockedInode s = waiter.inode;
        synchronized (s) {
            waiter.mustAskAgain = false;
            boolean _ = s.own.leave(waiter.number);
            if (!calls.isInTime() || (waiter.tests && !s.delegated)) {
                return null;
            }
            if (waiter.tests) {
                waiter.conflict = s.own.conflict(wanted);
                return Step.DONE;
            }
            if (tryLockHere(s, waiter.want, wanted)) {
                return Step.DONE;
            }
            if (s.delegated && wanted.owner().kind() == LockKind.FLOCK) {
                // flock(2) reports no deadlocks, so the server need not know of this wait.
                s.own.await(waiter.number, wanted);
                return Step.WAITING;
            }
            return null;
        }
    }

    private Step step(RangeLock wanted, Waiter waiter, LockResult answer) {
        LockedInode s = waiter.inode;
        synchronized (s) {
            if (waiter.tests && answer.status() != Status.RECALLING) {
                waiter.conflict = answer.conflict();
                return Step.DONE;
            }
            switch (answer.status()) {
                case DONE -> {
                    if (!calls.isCurrent(wanted.owner().session().value())) {
                        // The lock was lost before its handle was noted.
                        return Step.AGAIN;
                    }
                    s.got(waiter.want, wanted);
                    return Step.DONE;
                }
                case WAITING -> {
                    waiter.sequence = s.lastSequence;
                    s.hasWaitedItsTurn = s.own.conflict(wanted) == null;
                    return Step.WAITING;
                }
                case RECALLING -> {
                    return Step.RECALLING;
                }
                case CONFLICT -> throw new FsException(Errno.EAGAIN);
                case DEADLOCK -> throw new FsException(Errno.EDEADLK);
                case TOO_MANY -> throw new FsException(Errno.ENOLCK);
                default ->
                        throw new IllegalStateException("a lock was answered " + answer.status());
            }
        }
    }

    /** Returns whether the lock was granted. If not, the caller asks again. */
    private static boolean await(Waiter waiter, Step step) throws InterruptedException {
        LockedInode s = waiter.inode;
        long pollNs =
                TimeUnit.MILLISECONDS.toNanos(
                        step == Step.RECALLING ? RECALL_POLL_MS : WAIT_POLL_MS);
        synchronized (s) {
            long askAgainNs = System.nanoTime() + pollNs;
            while (!waiter.granted && !waiter.mustAskAgain) {
                // A wait at this mount always gets a signal, so it needs no poll.
                boolean local = s.own.waitFor(waiter.number) != null;
                long leftNs = local ? pollNs : askAgainNs - System.nanoTime();
                if (leftNs <= 0) {
                    return false;
                }
                TimeUnit.NANOSECONDS.timedWait(s, leftNs);
            }
            return waiter.granted;
        }
    }

    /** Ends the wait of an interrupted call. Returns whether the call has the lock already. */
    private boolean giveUp(Waiter waiter) {
        LockedInode s = waiter.inode;
        synchronized (s) {
            boolean local = s.own.leave(waiter.number);
            if (!waiter.granted && !local && waiter.sequence != 0) {
                RangeLock wanted = waiter.want.lock(calls.sessionId(), host);
                calls.sendLater(s, new LockOp.Cancel(wanted, waiter.number));
            }
            return waiter.granted;
        }
    }

    /**
     * Returns a process of this host whose lock others are waiting for, or 0 if there is none. Used
     * in messages.
     */
    public int holderHere(InodeId inode) {
        LockedInode s = inodes.find(inode);
        if (s == null) {
            return 0;
        }
        synchronized (s) {
            return s.waiters.values().stream()
                    .map(waiter -> s.own.conflict(waiter.want.lock(calls.sessionId(), host)))
                    .filter(Objects::nonNull)
                    .mapToInt(this::pid)
                    .findFirst()
                    .orElse(0);
        }
    }

    /** The process id in a lock; 0 for a process of another host. */
    public int pid(RangeLock lock) {
        return (int) (lock.process() >> 32) == host ? (int) lock.process() : 0;
    }

    // ---- releasing ----

    /**
     * Tries to release a range locally. Returns false if the server must be told, in which case the
     * caller calls {@link #unlock}.
     */
    public boolean tryUnlock(RequestedLock range) {
        LockedInode s = inodes.find(range.inode());
        if (s == null) {
            return true;
        }
        synchronized (s) {
            RangeLock released = range.lock(calls.sessionId(), host);
            if (!s.own.holdsAny(released)) {
                return true;
            }
            boolean full =
                    s.own.rangeCount() >= LockTableConfig.RANGES_MAX
                            || inodes.rangeCount() >= ALL_RANGES_MAX;
            if (full && s.own.wouldSplit(released)) {
                throw new FsException(Errno.ENOLCK);
            }
            s.beforeUnlock(released);
            if (!s.delegated) {
                return false;
            }
            s.own.remove(released);
            grantReleased(s);
            return true;
        }
    }

    /** Grants released locks to the calls that wait here. The caller has the lock of the inode. */
    private void grantReleased(LockedInode s) {
        if (calls.isInTime()) {
            s.settle();
        } else {
            s.stopLocalWaits();
        }
    }

    /** Releases the owner's locks in a range. Waits for the server. */
    public void unlock(RequestedLock range) {
        LockedInode s = inodes.locked(range.inode());
        try {
            calls.finish(s);
            if (!tryUnlock(range)) {
                RangeLock released = range.lock(calls.sessionId(), host);
                var _ = calls.request(s, new LockOp.Unlock(released));
            }
        } finally {
            inodes.unlock(s);
        }
    }

    /**
     * close(2) of a descriptor releases all fcntl locks of the process on the file. Returns false
     * when the server must know. The caller then calls {@link #finishClose}.
     */
    public boolean tryClose(InodeId inode, long owner) {
        LockedInode s = inodes.find(inode);
        if (s == null) {
            return true;
        }
        synchronized (s) {
            LockOwner who = RequestedLock.owner(calls.sessionId(), LockKind.POSIX, owner);
            s.giveUp(who);
            grantReleased(s);
            return !s.isGivingUp(who);
        }
    }

    /** Whether a job of this mount has locked a part of the inode exclusively. Never waits. */
    public boolean isLockedExclusively(InodeId inode) {
        if (!(inodes.find(inode) instanceof LockedInode s)) {
            return false;
        }
        synchronized (s) {
            return s.holders.hasExclusive();
        }
    }

    /** Whether a lock is held through this handle. Never waits. */
    public boolean isLocking(InodeId inode, long handle) {
        if (!(inodes.find(inode) instanceof LockedInode s)) {
            return false;
        }
        synchronized (s) {
            return s.isLocking(handle);
        }
    }

    /**
     * Whether this mount grants the locks of an inode itself. It does not just after another mount
     * has used them. Never waits.
     */
    public boolean isDelegated(InodeId inode) {
        if (!(inodes.find(inode) instanceof LockedInode s)) {
            return false;
        }
        synchronized (s) {
            return s.delegated;
        }
    }

    /** The flock(2) lock that is held through this handle, or null. Never waits. */
    public @Nullable RangeLock flockOf(InodeId inode, long handle) {
        if (!(inodes.find(inode) instanceof LockedInode s)) {
            return null;
        }
        LockOwner owner = RequestedLock.owner(calls.sessionId(), LockKind.FLOCK, handle);
        synchronized (s) {
            return s.own.held(new RangeLock(owner, false, 0, RangeLock.END_MAX, 0)).stream()
                    .findAny()
                    .orElse(null);
        }
    }

    /** Waits until the server knows which locks were released. */
    public void finishClose(InodeId inode) {
        LockedInode s = inodes.locked(inode);
        try {
            calls.finish(s);
        } catch (FsException e) {
            calls.finishLater(s);
            throw e;
        } finally {
            inodes.unlock(s);
        }
    }

    /**
     * Releases the flock and OFD locks of a handle whose last descriptor has been closed. Another
     * thread informs the server, before any other request about this inode.
     */
    public void release(InodeId inode, long handle) {
        if (inodes.find(inode) instanceof LockedInode s) {
            synchronized (s) {
                s.release(handle).forEach(s::giveUp);
                grantReleased(s);
                if (!s.pendingOps.isEmpty()) {
                    calls.finishLater(s);
                }
            }
        }
        // Only now can the handle lose no further lock.
        inodes.onReleased(handle);
    }
}
