package org.keelfs.model;

/**
 * Number of an inode, 64 bits. That of a live inode is never used twice in a volume, but a later
 * snapshot may reuse those of a deleted one. The root has number 1. The kernel uses the same number
 * as nodeid.
 */
public record InodeId(long value) implements Comparable<InodeId>, Leasable {
    /** The root directory of a volume. */
    public static final InodeId ROOT = new InodeId(1);

    /** The 19 bits above these hold the slot of a snapshot. Mounts use the highest bit. */
    private static final int LIVE_BITS = 44;

    /** The highest number of a live inode. */
    public static final long LIVE_MAX = (1L << LIVE_BITS) - 1;

    private static final int SNAPSHOT_DIRECTORY = (1 << 19) - 1;

    /** The highest slot of a snapshot. The lowest is 1. */
    public static final int SLOT_MAX = SNAPSHOT_DIRECTORY - 1;

    /** Returns the slot of the snapshot with this number. 0 stands for the live volume. */
    public static int slotOf(int snapshot) {
        return snapshot == 0 ? 0 : (snapshot - 1) % SLOT_MAX + 1;
    }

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

    /**
     * Returns the slot of the snapshot that contains this inode, or 0 for a live inode. A slot
     * tells neither the age of a snapshot nor its identity; {@link Attributes#snapshot} does.
     */
    public int slot() {
        return (int) (value >>> LIVE_BITS) & SNAPSHOT_DIRECTORY;
    }

    /**
     * Whether this is an inode of a snapshot, or the directory of the snapshots. Both are
     * read-only.
     */
    public boolean isInSnapshot() {
        return slot() != 0;
    }

    /** Whether this is {@code .snapshots}. */
    public boolean isSnapshotDirectory() {
        return slot() == SNAPSHOT_DIRECTORY;
    }

    /** The number that the inode has or had outside of snapshots. */
    public InodeId live() {
        return isInSnapshot() ? new InodeId(value & LIVE_MAX) : this;
    }

    /**
     * Returns the id that this inode has in a snapshot.
     *
     * @param snapshot its number or its slot, or 0 for the live inode
     */
    public InodeId inSnapshot(int snapshot) {
        return inSlot(slotOf(snapshot));
    }

    private InodeId inSlot(int slot) {
        return new InodeId((value & LIVE_MAX) | (long) slot << LIVE_BITS);
    }

    /** The number of {@code .snapshots} in this root directory. */
    public InodeId snapshotDirectory() {
        return inSlot(SNAPSHOT_DIRECTORY);
    }
}
