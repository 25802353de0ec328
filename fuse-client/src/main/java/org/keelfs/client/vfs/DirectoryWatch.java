package org.keelfs.client.vfs;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.api.FileLock.Type;
import org.keelfs.client.api.Job;
import org.keelfs.client.inode.Handles;
import org.keelfs.client.kernel.KernelFlock;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.model.InodeId;

/**
 * A directory that a job has open, and the cluster's lock that {@link DirectoryLocks} holds for it.
 * The fields for that lock are changed only under {@link #settling}.
 */
final class DirectoryWatch {
    /** The calls of the job before which the mount looks for a lock. Each includes the earlier. */
    enum Attention {
        CHANGES,

        /** The next open of a file. */
        NEXT_USE,

        /** All opens of files, reads that no lease covers, and returns of leases. */
        USES,

        /** Opens of directories. */
        ALL;

        boolean includes(Attention other) {
            return compareTo(other) >= 0;
        }
    }

    final Job job;
    final InodeId directory;
    final KernelFlock inKernel;
    final long beganNs = System.nanoTime();
    final ReentrantLock settling = new ReentrantLock();

    volatile Attention attention = Attention.CHANGES;

    /** Whether the job has ever been seen to lock the directory. */
    volatile boolean isLocker;

    /** The mount's own handle for the lock, because it cannot tell which of the job's has it. */
    volatile long handle = Handles.NONE;

    /** Complete while the mount waits for another host that still uses the lock. */
    volatile CompletableFuture<Boolean> blocked = new CompletableFuture<>();

    /** The attempt that waits for {@link #settling}, which later callers share. */
    final AtomicReference<@Nullable CompletableFuture<Boolean>> queued = new AtomicReference<>();

    /** When this mount last gave up a lease without having the lock. Guarded by the monitor. */
    private long uncachedNs = beganNs - 1;

    volatile Type held = Type.UNLOCK;

    DirectoryWatch(Job job, InodeId directory, KernelCache kernel) {
        this.job = job;
        this.directory = directory;
        this.inKernel = new KernelFlock(kernel, directory);
    }

    synchronized void onUncached(long timeNs) {
        if (held == Type.UNLOCK && timeNs - uncachedNs > 0) {
            uncachedNs = timeNs;
        }
    }

    /** Whether the mount has given up a lease since the job was last seen without the lock. */
    synchronized boolean hasUncachedUnderLock() {
        return uncachedNs - inKernel.unlockedNs() > 0;
    }

    synchronized void onGranted(Type type) {
        uncachedNs = beganNs - 1;
        held = type;
    }

    /** Whether the job relies on more than the cluster has granted. */
    boolean lacks(@Nullable Type seen) {
        Type now = held;
        return seen == Type.EXCLUSIVE ? now != seen : seen == Type.SHARED && now == Type.UNLOCK;
    }
}
