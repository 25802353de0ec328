package org.keelfs.model;

/**
 * The position of a chunk in a file. Ordered by file, then by index.
 *
 * @param index 0 for the first chunk of the file
 */
public record ChunkPosition(InodeId inode, long index) implements Comparable<ChunkPosition> {
    @Override
    public int compareTo(ChunkPosition other) {
        int files = Long.compare(inode.value(), other.inode.value());
        return files != 0 ? files : Long.compare(index, other.index);
    }

    @Override
    public String toString() {
        return "chunk " + index + " of " + inode;
    }
}
