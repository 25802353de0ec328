package org.keelfs.client.vfs;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Poll;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileLock;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.FileStates;
import org.keelfs.client.inode.InodeAccess;
import org.keelfs.client.inode.WriteBacks;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.client.lease.LeaseOptions;
import org.keelfs.client.lease.Leases;
import org.keelfs.client.lock.FileLocks;
import org.keelfs.client.lock.RequestedLock;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.lease.LeaseMode;
import org.keelfs.lock.LockKind;
import org.keelfs.lock.RangeLock;
import org.keelfs.model.InodeId;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Implements flock(2), fcntl(2) and open file description (OFD) locks, by translating the kernel's
 * requests for {@code FileLocks}.
 */
final class LockOperations {
    private static final Logger LOG = LoggerFactory.getLogger(LockOperations.class);

    /**
     * The release of a closed file's flock reaches the server within this time, even on a busy
     * host.
     */
    static final long RELEASE_NS = TimeUnit.MILLISECONDS.toNanos(200);

    private static final long FIRST_PAUSE_NS = TimeUnit.MILLISECONDS.toNanos(2);

    private final FileLocks locks;
    private final NamespaceWriter names;
    private final FileStates states;
    private final Leases leases;
    private final InodeAccess access;
    final MappedPages pages;

    LockOperations(FileLocks locks, VfsParts parts, WriteBacks writeBacks, KernelCache kernel) {
        this.locks = locks;
        this.names = parts.writer();
        this.states = parts.states();
        this.leases = parts.leases();
        this.access = parts.access();
        this.pages = new MappedPages(parts, writeBacks, kernel);
    }

    /**
     * Makes the handles that lock a file fail, because a store into its mapping is lost. Their
     * applications must not build on the rest.
     */
    void onMappedPageLost(InodeId inode) {
        locks.events().markAllLost(inode);
    }

    /**
     * Called when the kernel asks for the size before a read. Under an exclusive lock, this
     * acquires the WRITE lease that the read will need, whose grant also has the attributes.
     */
    void beforeRead(Call call, InodeId inode) {
        if (leases.mode(inode) == LeaseMode.NONE
                && states.ifPresent(inode) instanceof FileState state
                && state.needsWriteToRead()
                && locks.isLockedExclusively(inode)) {
            access.use(call, inode, LeaseMode.WRITE, false, LeaseOptions.JOINS_DIRECT).close();
        }
    }

    /** Throws EIO when a lock of this handle is lost. */
    void check(long handle) {
        locks.check(handle);
    }

    boolean isLost(long handle) {
        return locks.isLost(handle);
    }

    /** Whether another host has just used the locks of an inode on which this one has a lock. */
    boolean isContended(InodeId inode) {
        return !locks.isDelegated(inode);
    }

    /** Releases the locks of a handle, and treats them as lost until the handle is closed. */
    void refuse(InodeId inode, long handle) {
        locks.release(inode, handle);
        locks.events().markLost(handle);
    }

    /** The flock(2) lock that is held through a handle. */
    FileLock.Type flockOf(InodeId inode, long handle) {
        return locks.flockOf(inode, handle) instanceof RangeLock held
                ? typeOf(held)
                : FileLock.Type.UNLOCK;
    }

    private static FileLock.Type typeOf(RangeLock lock) {
        return lock.exclusive() ? FileLock.Type.EXCLUSIVE : FileLock.Type.SHARED;
    }

    /** Asks for a flock(2) lock once, and returns whether it was granted. */
    boolean tryFlock(Call call, InodeId inode, long handle, FileLock.Type type) {
        var whole = new FileLock(true, type, 0, RangeLock.END_MAX, call.pid());
        RequestedLock want = want(call, inode, handle, handle, whole, false);
        try {
            if (!locks.tryLock(want)) {
                beforeAsking(call, inode);
                locks.lock(want);
            }
            return true;
        } catch (FsException e) {
            if (e.errno() != Errno.EAGAIN) {
                throw e;
            }
            return false;
        }
    }

    FileLock get(Call call, InodeId inode, long handle, long owner, FileLock lock) {
        beforeAsking(call, inode);
        RangeLock conflict = locks.conflict(want(call, inode, handle, owner, lock, false));
        if (conflict == null) {
            return new FileLock(lock.flock(), FileLock.Type.UNLOCK, lock.start(), lock.end(), 0);
        }
        return new FileLock(
                lock.flock(),
                typeOf(conflict),
                conflict.start(),
                conflict.end(),
                locks.pid(conflict));
    }

    void set(Call call, InodeId inode, long handle, long owner, FileLock lock, boolean waits) {
        if (lock.start() < 0 || lock.end() < lock.start()) {
            throw new FsException(Errno.EINVAL);
        }
        RequestedLock want = want(call, inode, handle, owner, lock, waits);
        if (lock.type() == FileLock.Type.UNLOCK) {
            unlock(call, want);
            return;
        }
        boolean mayRepeat = lock.flock() && !locks.isLocking(inode, handle);
        if (!locks.tryLock(want)) {
            beforeAsking(call, inode);
            lockAtServer(want, mayRepeat);
        }
    }

    /**
     * Releases a range. If other hosts lock the file too, its mapped pages are stored first, while
     * the lock is still held. So they are if the leases have expired, because another host may then
     * have the lock already.
     */
    private void unlock(Call call, RequestedLock range) {
        boolean mayBeLost =
                leases.remainingNs() <= 0
                        && states.ifPresent(range.inode()) instanceof FileState state
                        && state.mayHaveDirtyPages();
        if (!mayBeLost && locks.tryUnlock(range)) {
            requireNoLoss(call, range, false);
            return;
        }
        call.beforeWait(WaitRank.OTHER_MOUNT);
        try {
            storeMappedPages(call, range);
        } finally {
            locks.unlock(range);
        }
    }

    private void storeMappedPages(Call call, RequestedLock range) {
        if (states.ifPresent(range.inode()) instanceof FileState state
                && state.mayHaveDirtyPages()) {
            int errorsBefore = state.errors.count();
            try {
                pages.store(state);
            } finally {
                requireNoLoss(call, range, state.errors.count() > errorsBefore);
            }
        }
    }

    /**
     * Kills a caller whose stores into a mapping of the locked file may be lost. An error would not
     * stop it: SQLite ignores the result of an unlock, and reports its commit as successful.
     */
    private void requireNoLoss(Call call, RequestedLock range, boolean hasLostData) {
        if ((hasLostData || locks.isLost(range.handle())) && call.job().canBeStopped()) {
            call.beforeWait(WaitRank.OTHER_MOUNT);
            FsException.require(
                    !pages.killIfMapping(call.pid(), range.inode()),
                    Errno.EIO,
                    "stores into a mapped file are lost");
        }
    }

    /**
     * Acquires a lock at the server, and briefly retries a refused flock. The kernel reports the
     * last close(2) of a file only after that call has returned, so another mount's lock may be
     * about to be released. fcntl locks are not retried: they are released within close(2), and
     * databases poll with them.
     *
     * @param mayRepeat false for a lock conversion. Its first attempt releases the old lock, so a
     *     later success would hide from the application that another one may have written in
     *     between
     */
    private void lockAtServer(RequestedLock want, boolean mayRepeat) {
        long beganNs = System.nanoTime();
        for (long pauseNs = FIRST_PAUSE_NS; ; pauseNs *= 2) {
            try {
                locks.lock(want);
                return;
            } catch (FsException e) {
                long leftNs = RELEASE_NS - (System.nanoTime() - beganNs);
                if (e.errno() != Errno.EAGAIN || !mayRepeat || leftNs <= 0) {
                    throw e;
                }
                Poll.pause(Duration.ofNanos(Math.min(pauseNs, leftNs)));
            }
        }
    }

    /**
     * Waits for the file's pending commands, because the server cannot lock a file that it does not
     * know yet.
     */
    private void beforeAsking(Call call, InodeId inode) {
        call.beforeWait(WaitRank.OTHER_MOUNT);
        names.awaitDecided(inode);
    }

    private static RequestedLock want(
            Call call, InodeId inode, long handle, long owner, FileLock lock, boolean waits) {
        return new RequestedLock(
                inode,
                handle,
                kind(lock),
                owner,
                lock.type() == FileLock.Type.EXCLUSIVE,
                lock.start(),
                lock.end(),
                lock.pid(),
                waits,
                call.job());
    }

    private static LockKind kind(FileLock lock) {
        return lock.flock() ? LockKind.FLOCK : LockKind.POSIX;
    }

    /**
     * Releases a process's fcntl locks on a file at close(2), including those taken through other
     * handles.
     */
    void close(Call call, InodeId inode, long owner) {
        if (!locks.tryClose(inode, owner)) {
            call.beforeWait(WaitRank.OTHER_MOUNT);
            try {
                locks.finishClose(inode);
            } catch (FsException e) {
                LOG.warn("{}: locks are given up later: {}", inode, e.getMessage());
            }
        }
    }

    /** Whether a lock is held through this handle. */
    boolean isLocking(InodeId inode, long handle) {
        return locks.isLocking(inode, handle);
    }

    /** Releases the flock and OFD locks of a handle whose last descriptor was closed. */
    void release(InodeId inode, long handle) {
        locks.release(inode, handle);
    }
}
