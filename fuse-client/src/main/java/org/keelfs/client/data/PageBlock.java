package org.keelfs.client.data;

import java.util.Arrays;

/**
 * Sixty-four consecutive sectors of a file, each with a bit in every mask. Guarded by its file's
 * lock, except {@link #referenced}.
 *
 * <pre>
 * present   the sector is in memory: a page, or HOLE for zeros
 * dirty     the sector is newer here than at the nodes; it is present and has a page
 * unplaced  dirty, and perhaps without space at the nodes yet
 * flushing  a write of this sector is in flight
 * shared    this write uses the current page, so changing the sector needs a new page
 * </pre>
 */
final class PageBlock {
    static final int SECTORS = 64;
    static final int SHIFT = 6;

    /** The page number that stands for a sector of zeros. */
    static final int HOLE = -1;

    private static final int FRAMES_AT_FIRST = 4;

    private static final int[] DROPPED = new int[0];

    final FilePages file;

    /** Sector index of its first sector, divided by 64. */
    final long number;

    long present;
    long dirty;
    long unplaced;
    long flushing;
    long shared;

    /** Whether {@link CleanCache} has the block. */
    boolean queued;

    /**
     * Whether the block was used since the clock's last visit. A race only causes an early
     * eviction.
     */
    boolean referenced;

    private int[] frames = new int[0];

    PageBlock(FilePages file, long number) {
        this.file = file;
        this.number = number;
    }

    int frame(int index) {
        return frames[index];
    }

    void put(int index, int frame) {
        if (index >= frames.length) {
            int wanted = Math.max(index + 1, Math.max(FRAMES_AT_FIRST, frames.length * 2));
            frames = Arrays.copyOf(frames, Math.min(wanted, SECTORS));
        }
        frames[index] = frame;
        present |= 1L << index;
    }

    /** Marks the block as dropped. The file never uses it again. */
    void drop() {
        frames = DROPPED;
    }

    /**
     * Returns whether the block was dropped. This needs no lock, because {@link CleanCache} checks
     * again later if it misses the change.
     */
    boolean isDropped() {
        return frames.length == 0;
    }

    boolean isEmpty() {
        return (present | flushing) == 0;
    }

    /** Sectors that a flush may take. */
    long flushable() {
        return dirty & ~flushing;
    }

    /** Forgets the sectors in the mask. The caller has already taken their pages. */
    void forget(long mask) {
        present &= ~mask;
        dirty &= ~mask;
        unplaced &= ~mask;
        shared &= ~mask;
    }

    /** Bits {@code [from, end)}. */
    static long mask(int from, int end) {
        return from >= end ? 0 : (-1L >>> (SECTORS - (end - from))) << from;
    }
}
