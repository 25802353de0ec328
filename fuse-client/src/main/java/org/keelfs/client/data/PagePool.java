package org.keelfs.client.data;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import org.keelfs.base.Invariant;
import org.keelfs.buffer.BufferPool;
import org.keelfs.client.restart.SharedPages;
import org.keelfs.client.restart.SharedPages.DirtyPage;
import org.keelfs.model.InodeId;

/**
 * The memory of the data cache: a pool of off-heap pages (frames) that hold one sector each and are
 * identified by number. Memory is allocated when it is first needed, and is returned to the
 * operating system when the pool exceeds its {@link #limit}. Thread-safe.
 */
final class PagePool {
    private static final int SECTOR = RunSplitter.SECTOR;

    /** The number of pages in one allocation of 1 MiB. */
    private static final int SLAB_FRAMES = SharedPages.SLAB_PAGES;

    private static final int SLAB_SHIFT = SharedPages.SLAB_SHIFT;

    private final SharedPages memory;

    private final int pagesMax;

    /** Each entry is set once, before any of its pages is handed out. */
    private ByteBuffer[] slabs;

    @GuardedBy("this")
    private int slabCount;

    @GuardedBy("this")
    private int[] free;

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

    PagePool(int frames, SharedPages memory) {
        this.memory = memory;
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
                                slab(free[releasedCount]),
                                at(free[releasedCount]),
                                SECTOR,
                                memory.memory().isFile());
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
        slabs[slabCount] = memory.slab(slabCount);
        int first = slabCount << SLAB_SHIFT;
        slabCount++;
        for (int i = SLAB_FRAMES - 1; i >= 0; i--) {
            free[freeCount++] = first + i;
        }
        isFree.set(first, first + SLAB_FRAMES);
    }

    /**
     * Takes over the slabs of the previous process, whose pool may have been larger. Runs before
     * any page is used.
     *
     * @return the pages that are dirty. They are in use, and all others are free
     */
    synchronized List<DirtyPage> inherit() {
        int count = memory.slabs();
        slabs = Arrays.copyOf(slabs, Math.max(slabs.length, count));
        free = Arrays.copyOf(free, slabs.length << SLAB_SHIFT);
        while (slabCount < count) {
            grow();
        }
        List<DirtyPage> dirty = memory.dirty();
        dirty.forEach(page -> isFree.clear(page.page()));
        freeCount = 0;
        for (int frame : isFree.stream().toArray()) {
            free[freeCount++] = frame;
        }
        return dirty;
    }

    /** Makes a page known to a successor as the dirty contents of this sector. */
    void label(int frame, InodeId inode, long sectorIndex) {
        SharedPages.label(slab(frame), frame, inode, sectorIndex);
    }

    void unlabel(int frame) {
        SharedPages.unlabel(slab(frame), frame);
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
        return SharedPages.at(frame);
    }
}
