package org.keelfs.client.kernel;

import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.keelfs.base.BoundedMap;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.Call;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.model.InodeId;

/**
 * Remembers the last lookup of each application thread, in order to detect stale directory entries
 * in the kernel. Unless an unlinked file is open on this mount, only a thread whose last lookup
 * found it may still use it. Other threads get ESTALE. Thread-safe.
 *
 * <p>A stale entry arises when a thread that is waiting for a CPU applies its lookup reply after
 * the entry has expired ({@link KernelNames}). The kernel then uses the entry for the full timeout
 * of that reply, although another mount may have removed or replaced the file. ESTALE corrects
 * this, because the kernel then looks up every component of the path again and retries the call
 * (fs/namei.c, retry_estale). It retries only once, so the second attempt must get the file that
 * its lookup found, even if another mount has replaced the file in the meantime.
 */
public final class LatestLookups {
    private static final int THREADS_MAX = 16_384;

    /**
     * For each thread, the inode number that it found, or its bitwise complement once the thread
     * has also read the attributes.
     */
    private final Map<Integer, AtomicLong> found = BoundedMap.lru(THREADS_MAX);

    private final KernelCache kernel;

    /**
     * Creates an empty table.
     *
     * @param kernel tells whether the kernel would retry a call. A bind mount has no name to look
     *     up again, so its second attempt succeeds.
     */
    public LatestLookups(KernelCache kernel) {
        this.kernel = kernel;
    }

    public void onFound(Call call, InodeId inode) {
        slot(call).set(inode.value());
    }

    /** The caller's last lookup has found nothing. */
    public void onFailed(Call call) {
        slot(call).set(0);
    }

    /** Whether the caller's last lookup has found this inode. */
    boolean isLatest(Call call, InodeId inode) {
        long last = slot(call).get();
        return last == inode.value() || last == ~inode.value();
    }

    /**
     * Returns the slot of the calling thread. Slots are never shared, because one thread's lookup
     * would make another thread's retry fail.
     */
    private synchronized AtomicLong slot(Call call) {
        return found.computeIfAbsent(call.pid(), _ -> new AtomicLong());
    }

    /**
     * Checks a request for attributes.
     *
     * @param unnamed whether the file has no links and is not open on this mount
     * @throws FsException ESTALE for such a file, unless the caller's last lookup found it and this
     *     is the caller's first request since
     */
    public void onAttributes(Call call, InodeId inode, boolean unnamed) {
        long value = inode.value();
        boolean justFound = slot(call).compareAndSet(value, ~value);
        check(call, inode, unnamed && !justFound);
    }

    /** The caller opens the file. Parameters and errors as for {@link #onAttributes}. */
    public void onOpen(Call call, InodeId inode, boolean unnamed) {
        long last = slot(call).getAndSet(0);
        check(call, inode, unnamed && last != inode.value() && last != ~inode.value());
    }

    private void check(Call call, InodeId inode, boolean stale) {
        if (stale && call.pid() != 0 && kernel.repeatsAfterStale(call.pid())) {
            throw new FsException(Errno.ESTALE, inode + " has no name any more");
        }
    }
}
