package org.keelfs.client.data;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.nio.ByteBuffer;
import java.util.BitSet;
import org.keelfs.base.Invariant;
import org.keelfs.buffer.BufferPool;

/**
 * Off-heap frames of one sector each, identified by number. Memory is allocated when it is first
 * needed, and goes back to the system above a {@link #limit}. Thread-safe.
 */
final class PagePool {
    private static final int SECTOR = RunSplitter.SECTOR;

    /** Frames of one allocation: 1 MiB. */
    private static final int SLAB_FRAMES = 256;

    private static final int SLAB_SHIFT = 8;

    private final int framesMax;

    /** Each entry is set once, before any of its frames is handed out. */
    private final ByteBuffer[] slabs;

    @GuardedBy("this")
    private int slabCount;

    @GuardedBy("this")
    private final int[] free;

    @GuardedBy("this")
    private int freeCount;

    /** The first entries of {@link #free} have no memory, until they are used again. */
    @GuardedBy("this")
    private int releasedCount;

    /** Frames that may be handed out at a time. */
    @GuardedBy("this")
    private int limit;

    /** The frames in {@link #free}. A frame in it twice would soon belong to two files. */
    @GuardedBy("this")
    private final BitSet isFree = new BitSet();

    PagePool(int frames) {
        int slabMax = (frames + SLAB_FRAMES - 1) >> SLAB_SHIFT;
        this.framesMax = slabMax << SLAB_SHIFT;
        this.slabs = new ByteBuffer[slabMax];
        this.free = new int[framesMax];
        this.limit = framesMax;
    }

    int framesMax() {
        return framesMax;
    }

    /** Number of frames that are handed out. */
    synchronized int usedCount() {
        return (slabCount << SLAB_SHIFT) - freeCount;
    }

    /** Number of frames that take memory, handed out or not. */
    synchronized int residentCount() {
        return (slabCount << SLAB_SHIFT) - releasedCount;
    }

    /**
     * Hands out no more than this many frames from now on, and releases the memory of free frames
     * above them.
     *
     * @param frames {@link #framesMax} at most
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

    /** One frame at a time, because event loops need the lock too. */
    private synchronized boolean releaseOne() {
        boolean released =
                residentCount() > limit
                        && releasedCount < freeCount
                        && SystemMemory.release(
                                slab(free[releasedCount]), at(free[releasedCount]), SECTOR);
        releasedCount += released ? 1 : 0;
        return released;
    }

    /** Fills {@code into[0, count)}. Returns false and takes nothing when fewer frames are free. */
    synchronized boolean take(int[] into, int count) {
        if (usedCount() + count > limit) {
            return false;
        }
        while (freeCount < count) {
            grow();
        }
        freeCount -= count;
        releasedCount = Math.min(releasedCount, freeCount);
        // Frames that were returned last go first: they are still in the processor's caches.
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

    /** The buffer that holds a frame. Use only absolute access. */
    ByteBuffer slab(int frame) {
        return slabs[frame >> SLAB_SHIFT];
    }

    /** Offset of the frame in {@link #slab}. */
    static int at(int frame) {
        return (frame & (SLAB_FRAMES - 1)) * SECTOR;
    }
}
