package org.keelfs.model;

/**
 * Number of an inode, 64 bits, never used twice in a volume. The root has number 1. The kernel uses
 * the same number as nodeid.
 */
public record InodeId(long value) implements Comparable<InodeId>, Leasable {
    /** The root directory of a volume. */
    public static final InodeId ROOT = new InodeId(1);

    /** The 19 bits above these hold the number of a snapshot. Mounts use the highest bit. */
    private static final int LIVE_BITS = 44;

    /** The highest number of a live inode. */
    public static final long LIVE_MAX = (1L << LIVE_BITS) - 1;

    private static final int SNAPSHOT_DIRECTORY = (1 << 19) - 1;

    /** The highest number of a snapshot. */
    public static final int SNAPSHOT_MAX = SNAPSHOT_DIRECTORY - 1;

    @Override
    public InodeId inode() {
        return this;
    }

    // Written by hand, because maps use this method, and the generated one of a record takes long
    // to warm up in a new JVM.
    @Override
    public boolean equals(Object other) {
        return other instanceof InodeId that && that.value == value;
    }

    @Override
    public int hashCode() {
        return Long.hashCode(value);
    }

    @Override
    public int compareTo(InodeId other) {
        return Long.compareUnsigned(value, other.value);
    }

    @Override
    public String toString() {
        return "i" + Long.toUnsignedString(value);
    }

    /** Returns the number of the snapshot that contains this inode, or 0 for a live inode. */
    public int snapshot() {
        return (int) (value >>> LIVE_BITS) & SNAPSHOT_DIRECTORY;
    }

    /**
     * Whether this is an inode of a snapshot, or the directory of the snapshots. Both are
     * read-only.
     */
    public boolean isInSnapshot() {
        return snapshot() != 0;
    }

    /** Whether this is {@code .snapshots}. */
    public boolean isSnapshotDirectory() {
        return snapshot() == SNAPSHOT_DIRECTORY;
    }

    /** The number that the inode has or had outside of snapshots. */
    public InodeId live() {
        return isInSnapshot() ? new InodeId(value & LIVE_MAX) : this;
    }

    /**
     * Returns the id that this inode has in a snapshot.
     *
     * @param snapshot 1 to {@link #SNAPSHOT_MAX}, or 0 for the live inode
     */
    public InodeId inSnapshot(int snapshot) {
        return new InodeId((value & LIVE_MAX) | (long) snapshot << LIVE_BITS);
    }

    /** The number of {@code .snapshots} in this root directory. */
    public InodeId snapshotDirectory() {
        return inSnapshot(SNAPSHOT_DIRECTORY);
    }
}
