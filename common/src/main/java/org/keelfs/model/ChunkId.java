package org.keelfs.model;

/**
 * The 64-bit number of a chunk. The metadata server allocates it, and never reuses it within a
 * cluster.
 */
public record ChunkId(long value) implements Comparable<ChunkId> {
    // Written out for speed, as in InodeId.
    @Override
    public boolean equals(Object other) {
        return other instanceof ChunkId that && that.value == value;
    }

    @Override
    public int hashCode() {
        return Long.hashCode(value);
    }

    @Override
    public int compareTo(ChunkId other) {
        return Long.compareUnsigned(value, other.value);
    }

    @Override
    public String toString() {
        return "c" + Long.toUnsignedString(value);
    }
}
