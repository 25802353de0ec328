package org.keelfs.client.kernel;

import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.StampedLock;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.api.Call;

/**
 * Prevents the kernel's pages of a file from undoing writes that go past them.
 *
 * <p>A handle without a cache writes directly, while another program may have mapped the file. The
 * kernel drops its pages before it sends the write. A page that is filled between these two steps
 * has the old bytes, and a later store into the page writes them all back. On Linux this happens
 * only with mmap(2) beside O_DIRECT. Here it would also happen to write(2) on a file that several
 * mounts use. So this mount drops the pages once more, and writes only if no page was filled since.
 *
 * <p>Both sides use a lease while they are here, and never wait for a thread that waits for this
 * lease.
 */
public final class KernelPages {
    /** Time limit for dropping pages that a program keeps using. Then the write goes on. */
    public static final long ROUNDS_NS = 1_000_000_000L;

    /** Read lock: pages are being filled. Write lock: bytes change past the pages. */
    private final StampedLock lock = new StampedLock();

    private final AtomicLong fills = new AtomicLong();

    /** {@link #fills} at the end of the last write past the pages; -1 before the first. */
    private volatile long fillsAtWrite = -1;

    /** Handles through which the kernel may keep pages. */
    private volatile int cachedHandles;

    /** Handles for writing past the pages. */
    private volatile int directWriters;

    private volatile boolean mapped;

    /**
     * Whether the kernel has written a mapped page back since the file was opened. It then keeps no
     * attributes: an older answer to GETATTR could overtake the end of a write-back.
     */
    public volatile boolean wereWrittenBack;

    /**
     * Invalidations that have yet to drop the pages of a broken lease. Stores into these pages are
     * discarded.
     */
    public final AtomicInteger stale = new AtomicInteger();

    /**
     * Tells whether the kernel has applied the latest truncation; null if that is already known
     * ({@link TruncateBarrier#awaitKernelSize}).
     */
    final AtomicReference<@Nullable BooleanSupplier> truncation = new AtomicReference<>();

    /**
     * Announces a truncation, at the latest just before reads can see the new size.
     *
     * @param isApplied tells whether the kernel has that size too
     */
    public void onTruncation(BooleanSupplier isApplied) {
        truncation.set(isApplied);
    }

    /** A handle is opened; {@code cached}: the kernel may keep pages that go through it. */
    public void onOpen(boolean writable, boolean cached) {
        count(writable, cached, 1);
    }

    public void onRelease(boolean writable, boolean cached, boolean othersAreOpen) {
        count(writable, cached, -1);
        mapped &= othersAreOpen;
        if (!othersAreOpen) {
            wereWrittenBack = false;
        }
    }

    private synchronized void count(boolean writable, boolean cached, int handles) {
        if (cached) {
            cachedHandles += handles;
        } else if (writable) {
            directWriters += handles;
        }
    }

    /**
     * Whether some handle writes past the pages. The kernel should then cache nothing for a new
     * reader. Otherwise a write could raise the size after a page was filled, and before a program
     * copies the page. The program would see zeros in place of the new bytes (filemap_read in
     * mm/filemap.c).
     */
    public boolean areWrittenPast() {
        return directWriters > 0;
    }

    /** A page was filled although no handle is cached, so a program has mapped the file. */
    public void onMapped() {
        mapped = true;
    }

    public boolean areMapped() {
        return mapped;
    }

    /** Whether the kernel may have pages of the file, now or soon. */
    public boolean mayExist() {
        return mapped || cachedHandles > 0;
    }

    /** Whether more than one handle uses the kernel's pages. */
    boolean haveSeveralHandles() {
        return cachedHandles > 1;
    }

    /** Number of fills that have begun. */
    public long fills() {
        return fills.get();
    }

    /**
     * Whether no page was filled since the last write past the pages. An append then need not drop
     * them again. The append has the inode's lock in the kernel, so the kernel has dropped its
     * pages for this append after that write had ended.
     */
    public boolean areDroppedByAppend() {
        return fills.get() == fillsAtWrite;
    }

    /** Returns the stamp for {@link #endFill}. */
    public long beginFill(Call call) {
        long stamp = lock.tryReadLock();
        if (stamp == 0) {
            call.requireMayBlock();
            stamp = lock.readLock();
        }
        fills.incrementAndGet();
        return stamp;
    }

    public void endFill(long stamp) {
        lock.unlockRead(stamp);
    }

    /**
     * No page is filled until {@link #endWrite}.
     *
     * @param asOf number of fills before the pages were dropped; negative: write in any case
     * @return the stamp for {@link #endWrite}; 0 when more pages were filled since, and nothing has
     *     begun
     */
    public long beginWrite(Call call, long asOf) {
        long stamp = lock.tryWriteLock();
        if (stamp == 0) {
            call.requireMayBlock();
            stamp = lock.writeLock();
        }
        if (asOf < 0 || fills.get() == asOf) {
            return stamp;
        }
        lock.unlockWrite(stamp);
        return 0;
    }

    public void endWrite(long stamp) {
        fillsAtWrite = fills.get();
        lock.unlockWrite(stamp);
    }
}
