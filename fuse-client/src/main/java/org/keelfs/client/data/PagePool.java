package org.keelfs.client.data;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.nio.ByteBuffer;
import java.util.BitSet;
import org.keelfs.base.Invariant;
import org.keelfs.buffer.BufferPool;

/**
 * The memory of the data cache: a pool of off-heap pages (frames) that hold one sector each and are
 * identified by number. Memory is allocated when it is first needed, and is returned to the
 * operating system when the pool exceeds its {@link #limit}. Thread-safe.
 */
final class PagePool {
    private static final int SECTOR = RunSplitter.SECTOR;

    /** The number of pages in one allocation of 1 MiB. */
    private static final int SLAB_FRAMES = 256;

    private static final int SLAB_SHIFT = 8;

    private final int pagesMax;

    /** Each entry is set once, before any of its pages is handed out. */
    private final ByteBuffer[] slabs;

    @GuardedBy("this")
    private int slabCount;

    @GuardedBy("this")
    private final int[] free;

    @GuardedBy("this")
    private int freeCount;

    /**
     * How many pages at the start of {@link #free} have had their memory released. They get it back
     * when they are used again.
     */
    @GuardedBy("this")
    private int releasedCount;

    /** The maximum number of pages in use at a time. */
    @GuardedBy("this")
    private int limit;

    /**
     * The set of pages in {@link #free}, to detect a double free, after which a page would soon
     * belong to two files.
     */
    @GuardedBy("this")
    private final BitSet isFree = new BitSet();

    PagePool(int frames) {
        int slabMax = (frames + SLAB_FRAMES - 1) >> SLAB_SHIFT;
        this.pagesMax = slabMax << SLAB_SHIFT;
        this.slabs = new ByteBuffer[slabMax];
        this.free = new int[pagesMax];
        this.limit = pagesMax;
    }

    int pagesMax() {
        return pagesMax;
    }

    /** Returns the number of pages in use. */
    synchronized int usedCount() {
        return (slabCount << SLAB_SHIFT) - freeCount;
    }

    /** Returns the number of pages that occupy memory, whether in use or not. */
    synchronized int residentCount() {
        return (slabCount << SLAB_SHIFT) - releasedCount;
    }

    /**
     * Limits the number of pages in use from now on, and releases the memory of free pages above
     * that limit.
     *
     * @param frames at most {@link #pagesMax}
     */
    void limit(int frames) {
        synchronized (this) {
            limit = frames;
        }
        boolean more = true;
        while (more) {
            more = releaseOne();
        }
    }

    /** Releases the memory of only one page per call, because event loops also need the lock. */
    private synchronized boolean releaseOne() {
        boolean released =
                residentCount() > limit
                        && releasedCount < freeCount
                        && SystemMemory.release(
                                slab(free[releasedCount]), at(free[releasedCount]), SECTOR);
        releasedCount += released ? 1 : 0;
        return released;
    }

    /**
     * Allocates pages into {@code into[0, count)}. Returns false and allocates nothing if too few
     * are free.
     */
    synchronized boolean take(int[] into, int count) {
        if (usedCount() + count > limit) {
            return false;
        }
        while (freeCount < count) {
            grow();
        }
        freeCount -= count;
        releasedCount = Math.min(releasedCount, freeCount);
        // Reuse the most recently freed pages first, because they are still in the CPU caches.
        for (int i = 0; i < count; i++) {
            into[i] = free[freeCount + count - 1 - i];
            isFree.clear(into[i]);
        }
        return true;
    }

    @GuardedBy("this")
    private void grow() {
        slabs[slabCount] =
                ByteBuffer.allocateDirect((SLAB_FRAMES + 1) * SECTOR).alignedSlice(SECTOR);
        int first = slabCount << SLAB_SHIFT;
        slabCount++;
        for (int i = SLAB_FRAMES - 1; i >= 0; i--) {
            free[freeCount++] = first + i;
        }
        isFree.set(first, first + SLAB_FRAMES);
    }

    synchronized void give(int[] frames, int from, int end) {
        for (int i = end - 1; i >= from; i--) {
            int frame = frames[i];
            Invariant.check(!isFree.get(frame), "a frame is given back once");
            BufferPool.spoil(slab(frame), at(frame), SECTOR);
            isFree.set(frame);
            free[freeCount++] = frame;
        }
    }

    /** Returns the buffer that holds a page. Use only absolute access on it. */
    ByteBuffer slab(int frame) {
        return slabs[frame >> SLAB_SHIFT];
    }

    /** Returns the offset of a page in its {@link #slab}. */
    static int at(int frame) {
        return (frame & (SLAB_FRAMES - 1)) * SECTOR;
    }
}
