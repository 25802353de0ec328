package org.keelfs.client.data;

/**
 * Tracks the offset up to which the writes of one file have been stored. The dirty sectors alone do
 * not reveal this, because an application that appends continuously always has a dirty last sector.
 * Guarded by the lock of the file's pages.
 */
final class StoredEnd {
    /**
     * The state at the start of a flush: the highest end offset of the writes so far, in bytes, and
     * the number of truncations so far.
     */
    record Mark(long end, int truncationCount) {}

    private long written;
    private long stored;
    private int truncationCount;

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
        truncationCount++;
    }

    /** Returns the mark for a flush of all dirty sectors that is about to begin. */
    Mark mark() {
        return new Mark(written, truncationCount);
    }

    /** Records that the flush with this mark has succeeded. */
    void onStored(Mark mark) {
        if (mark.truncationCount == truncationCount) {
            stored = Math.max(stored, mark.end);
        }
    }
}
