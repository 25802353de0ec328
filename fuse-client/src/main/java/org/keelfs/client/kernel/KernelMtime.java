package org.keelfs.client.kernel;

import java.util.OptionalLong;
import java.util.function.BooleanSupplier;

/**
 * Keeps the kernel from dropping all pages of a file after each write. A write makes the kernel ask
 * for the attributes before its next read, and a new modification time in any reply but that to
 * SETATTR makes it drop the pages (FUSE_AUTO_INVAL_DATA). That protects against other mounts, but
 * is needless after a write that went through those very pages. The reply therefore repeats the
 * time that the kernel already has, and must not be cached, so that stat(2) still asks and gets the
 * true time. Thread-safe.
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
     * Records that the kernel gets the true time.
     *
     * @param isUnchanged tells later whether no other mount can have changed the file since
     */
    public synchronized void onTold(long trueNs, BooleanSupplier isUnchanged) {
        toldNs = trueNs;
        writtenNs = trueNs;
        replies = 0;
        this.isUnchanged = isUnchanged;
    }

    /** Returns the kernel's time, or empty if it is unknown or another mount may have written. */
    public synchronized OptionalLong told() {
        return isUnchanged.getAsBoolean() ? OptionalLong.of(toldNs) : OptionalLong.empty();
    }

    /**
     * Returns the time to repeat before a read or a seek, which show no times, or empty if the
     * kernel should get the true time.
     *
     * @param mayCache whether the kernel could cache a reply with the true time
     */
    public synchronized OptionalLong forRead(long trueNs, boolean mayCache) {
        boolean repeats = trueNs == writtenNs && (!mayCache || replies++ < REPLIES_MAX);
        return repeats ? told() : OptionalLong.empty();
    }
}
