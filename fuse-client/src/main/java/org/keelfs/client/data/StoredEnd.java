package org.keelfs.client.data;

/**
 * How far the writes of one file are stored. A program that appends without a pause always has a
 * dirty last sector, so the dirty sectors alone do not tell this. Guarded by the lock of the pages.
 */
final class StoredEnd {
    /** The writes before a flush: their highest end in bytes, and the truncations before them. */
    record Mark(long end, int truncateBarrier) {}

    private long written;
    private long stored;
    private int truncateBarrier;

    /** The highest end of the writes before the last flush that succeeded, in bytes. */
    long get() {
        return stored;
    }

    void onWrite(long end) {
        written = Math.max(written, end);
    }

    void onTruncation(long size) {
        written = Math.min(written, size);
        stored = Math.min(stored, size);
        truncateBarrier++;
    }

    /** A flush of all dirty sectors begins. */
    Mark mark() {
        return new Mark(written, truncateBarrier);
    }

    /** That flush has succeeded. */
    void onStored(Mark mark) {
        if (mark.truncateBarrier == truncateBarrier) {
            stored = Math.max(stored, mark.end);
        }
    }
}
