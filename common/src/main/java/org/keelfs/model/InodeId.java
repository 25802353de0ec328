package org.keelfs.model;

/**
 * Number of an inode, 64 bits, never used twice in a volume. The root has number 1. The kernel uses
 * the same number as nodeid.
 */
public record InodeId(long value) implements Comparable<InodeId>, Leasable {
    /** The root directory of a volume. */
    public static final InodeId ROOT = new InodeId(1);

    @Override
    public InodeId inode() {
        return this;
    }

    // Written out: what a record brings takes long to become fast in a new JVM, and maps use this.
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
}
