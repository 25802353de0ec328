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
 * The last lookup of each thread of a program. Only the thread whose last lookup has found a file
 * may use the file after it has lost its name, unless the file is open here. Other threads get
 * ESTALE. Thread-safe.
 *
 * <p>ESTALE corrects an old name in the kernel. A thread that waits for a processor may apply the
 * answer to its lookup after the name has expired ({@link KernelNames}). The kernel then uses the
 * name for the full time of that answer, although another mount may have removed or replaced the
 * file. After ESTALE the kernel looks up all names of the path again, and repeats the call
 * (fs/namei.c, retry_estale). The kernel does so only once. So the second attempt must get the file
 * that its lookup has found, even if another mount has replaced the file meanwhile.
 */
public final class LatestLookups {
    private static final int THREADS_MAX = 16_384;

    /** For each thread the inode, or its complement when the thread has also read attributes. */
    private final Map<Integer, AtomicLong> found = BoundedMap.lru(THREADS_MAX);

    private final KernelCache kernel;

    /**
     * @param kernel tells whether it would repeat a call. A bind mount has no name to look up
     *     again, so its second attempt succeeds.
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

    /** Threads share no slot: the lookup of one would fail the second attempt of another. */
    private synchronized AtomicLong slot(Call call) {
        return found.computeIfAbsent(call.pid(), _ -> new AtomicLong());
    }

    /**
     * The caller asks for attributes.
     *
     * @param unnamed whether the file has no name and is not open here
     * @throws FsException ESTALE for an unnamed file, unless the caller's last lookup found it, and
     *     this is the first question since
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
