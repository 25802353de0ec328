package org.keelfs.model;

/**
 * The position of a chunk in a file. Ordered by file, then by index.
 *
 * @param index 0 for the first chunk of the file
 */
public record Place(InodeId inode, long index) implements Comparable<Place> {
    @Override
    public int compareTo(Place other) {
        int files = Long.compare(inode.value(), other.inode.value());
        return files != 0 ? files : Long.compare(index, other.index);
    }
}
