package org.keelfs.client.kernel;

import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.StampedLock;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.api.Call;
import org.keelfs.client.lease.PageGate;

/**
 * Prevents a file's pages in the kernel's page cache from undoing writes that bypass the cache.
 *
 * <p>An uncached handle writes directly, while another application may have mapped the file. The
 * kernel drops its pages before it sends the write, but a page that is filled between these two
 * steps contains the old bytes, and a later store into that page writes them all back. On Linux
 * this normally happens only when mmap(2) is mixed with O_DIRECT. In Keelfs it would also affect
 * write(2) on a file that several mounts use. The mount therefore drops the pages once more, and
 * writes only if no page has been filled since.
 *
 * <p>Both fills and writes use a lease while they hold this object's lock, and never wait for a
 * thread that waits for that lease.
 */
public final class KernelPages {
    /**
     * Time limit for repeatedly dropping pages that an application keeps using. After it, the write
     * proceeds anyway.
     */
    public static final long ROUNDS_NS = 1_000_000_000L;

    /**
     * Held for reading while pages are being filled, and for writing while a write bypasses the
     * page cache.
     */
    private final StampedLock lock = new StampedLock();

    public final PageGate gate = new PageGate();

    private final AtomicLong fills = new AtomicLong();

    /**
     * The value of {@link #fills} at the end of the last write that bypassed the page cache, or -1
     * before the first.
     */
    private volatile long fillsAtWrite = -1;

    /** Number of handles through which the kernel may cache pages. */
    private volatile int cachedHandles;

    /** Number of writable handles that bypass the page cache. */
    private volatile int directWriters;

    private volatile boolean mapped;

    /** Whether any page may have got into the page cache: by READ, by write(2), or earlier. */
    private volatile boolean filled;

    /** Number of handles that are open for reading and writing, as a writable mapping needs. */
    private final AtomicInteger mappableHandles = new AtomicInteger();

    /** All stores into mappings before this {@link System#nanoTime} are on the storage nodes. */
    private final AtomicLong storedUntilNs = new AtomicLong(System.nanoTime());

    /** Whether the previous process may have left mapped pages, until they are dropped. */
    public volatile boolean areInherited;

    /**
     * Whether the kernel has written back a mapped page since the file was opened. If so, it must
     * not cache attributes, because an older GETATTR reply could overtake the end of a write-back.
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

    /**
     * Counts a newly opened handle. If {@code cached} is true, the kernel may cache the pages that
     * it reads or writes through the handle.
     */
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

    /** Counts a new handle through which applications can modify a mapping. */
    public void onMappableOpened() {
        if (mappableHandles.getAndIncrement() == 0) {
            onStoredUntil(System.nanoTime());
        }
    }

    public void onMappableReleased() {
        mappableHandles.decrementAndGet();
    }

    /** Notes that the kernel may have a page for which it has sent no READ to this object. */
    public void onFilled() {
        filled = true;
    }

    /** Whether a mapping may have been modified. A cached page is mapped without any request. */
    public boolean mayBeDirty() {
        return areMapped() || (filled && mappableHandles.get() > 0);
    }

    public long storedUntilNs() {
        return storedUntilNs.get();
    }

    public void onStoredUntil(long nanoTime) {
        storedUntilNs.accumulateAndGet(nanoTime, (old, now) -> now - old > 0 ? now : old);
    }

    private synchronized void count(boolean writable, boolean cached, int handles) {
        if (cached) {
            cachedHandles += handles;
        } else if (writable) {
            directWriters += handles;
        }
    }

    /**
     * Returns whether any writable handle bypasses the page cache. The kernel should then cache
     * nothing for a new reader. Otherwise a write could raise the size after a page was filled but
     * before an application copies it, and the application would see zeros in place of the new
     * bytes (filemap_read in mm/filemap.c).
     */
    public boolean hasDirectWriters() {
        return directWriters > 0;
    }

    /**
     * Notes that the kernel reads or writes a page. If there is no cached handle, an application
     * must have mapped the file.
     */
    public void onPageUsed() {
        filled = true;
        if (cachedHandles == 0) {
            mapped = true;
        }
    }

    public boolean areMapped() {
        return mapped || areInherited;
    }

    /** Whether the kernel may have pages of the file, now or soon. */
    public boolean mayExist() {
        return areMapped() || cachedHandles > 0;
    }

    /** Whether any handle reads and writes through the kernel's pages. */
    boolean haveHandles() {
        return cachedHandles > 0;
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
     * Returns whether no page has been filled since the last write that bypassed the page cache. An
     * append then need not drop the pages again: it holds the kernel's inode lock, so the kernel
     * dropped its pages for this append after that write had finished.
     */
    public boolean areDroppedByAppend() {
        return fills.get() == fillsAtWrite;
    }

    /** Begins a fill of the page cache, and returns the lock stamp for {@link #endFill}. */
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
     * Begins a write that bypasses the page cache. No page is filled until {@link #endWrite}.
     *
     * @param asOf the number of fills before the pages were dropped, or a negative number to write
     *     in any case
     * @return the lock stamp for {@link #endWrite}, or 0 if more pages have been filled since, in
     *     which case the write has not begun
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
