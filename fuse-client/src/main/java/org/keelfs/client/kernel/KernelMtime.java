package org.keelfs.client.kernel;

import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/**
 * Keeps the kernel from dropping all pages of a file after each write. A write makes the kernel ask
 * for the attributes before its next read, and a new modification time in the reply makes it drop
 * the pages (FUSE_AUTO_INVAL_DATA). That protects against other mounts, but is needless after a
 * write that went through those very pages. The reply therefore repeats the time that the kernel
 * already has, and must not be cached, so that stat(2) still asks and gets the true time.
 * Thread-safe.
 */
public final class KernelMtime {
    /**
     * After this many replies without a write, the kernel gets the true time. It then drops the
     * pages once, but can cache the attributes again, and need not ask before every read.
     */
    static final int REPLIES_MAX = 1_000;

    /** The time in the last reply that had the true one. */
    private long toldNs;

    /** The time that has followed from {@link #toldNs} by cached writes alone. */
    private long writtenNs;

    private int replies;

    /** Whether no other mount can have written since that reply. */
    private BooleanSupplier isUnchanged = () -> false;

    /** Records a write through the page cache, with the file's times before and after it. */
    public synchronized void onCachedWrite(long beforeNs, long afterNs) {
        if (beforeNs == writtenNs) {
            writtenNs = afterNs;
            replies = 0;
        }
    }

    /**
     * Returns the modification time for a reply to GETATTR. If it differs from the true time, the
     * kernel must not cache the reply.
     *
     * @param forSize whether the kernel asks before a read or a seek, which show no times
     * @param watchLease returns a test of whether the mount has held the file's lease since
     */
    public synchronized long forReply(
            long trueNs, boolean forSize, Supplier<BooleanSupplier> watchLease) {
        if (forSize && trueNs == writtenNs && isUnchanged.getAsBoolean() && replies < REPLIES_MAX) {
            replies++;
            return toldNs;
        }
        toldNs = trueNs;
        writtenNs = trueNs;
        replies = 0;
        isUnchanged = watchLease.get();
        return trueNs;
    }
}
