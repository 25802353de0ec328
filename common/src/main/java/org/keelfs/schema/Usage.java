package org.keelfs.schema;

import org.keelfs.model.Attributes;

/**
 * An amount that quotas count, or a change of one.
 *
 * @param blocks the number of blocks of {@value #BLOCK_BYTES} bytes
 * @param files inodes of any type
 */
public record Usage(long blocks, long files) {
    public static final int BLOCK_BYTES = 4096;

    /** The value of a limit that is not set. Sums of a few such values do not overflow. */
    public static final long NO_LIMIT = 1L << 60;

    public static final Usage ZERO = new Usage(0, 0);
    public static final Usage UNLIMITED = new Usage(NO_LIMIT, NO_LIMIT);

    /**
     * One file counts as at most 4 PiB, four times the largest quota, so that sums do not overflow.
     */
    private static final long FILE_BLOCKS_MAX = 1L << 40;

    /** The last chunk of a file reaches beyond its end by less than the largest chunk. */
    private static final long CHUNK_BYTES_MAX = 64 << 20;

    /** This many hard links count as one extra file, because that many long names fill a block. */
    private static final int NAMES_PER_FILE = 16;

    /** The blocks of a file with this size. */
    public static long blocksOf(long bytes) {
        return Math.clamp(Math.ceilDiv(bytes, BLOCK_BYTES), 0, FILE_BLOCKS_MAX);
    }

    /**
     * Returns the minimum number of blocks charged for a file that has a chunk ending at this
     * offset.
     */
    public static long blocksOfChunkEnd(long end) {
        return blocksOf(end - CHUNK_BYTES_MAX);
    }

    /** Returns the usage of one inode as applications see it. Only regular files have blocks. */
    public static Usage of(Attributes inode) {
        return new Usage(inode.isRegular() ? blocksOf(inode.size()) : 0, 1);
    }

    /**
     * Returns the usage of one inode as the server counts it. Chunks far beyond the end of the file
     * count too, because a malicious client may never send a size.
     */
    public static Usage of(InodeRow row) {
        return of(row.attributes())
                .max(
                        new Usage(
                                blocksOfChunkEnd(row.trimBound()),
                                1
                                        + (row.hasXattrBit(InodeRow.EXTRAS_COUNTED)
                                                ? extraFiles(row)
                                                : 0)));
    }

    /**
     * Returns {@link #extraFiles(int, int)} for an inode. The link count of a directory is ignored,
     * because those links are not names.
     */
    public static int extraFiles(InodeRow row) {
        return extraFiles(row.isDirectory() ? 0 : row.attributes().linkCount(), row.xattrBytes());
    }

    /**
     * Returns the number of extra files charged to an inode for its hard links and extended
     * attributes, because both take space on the metadata disk.
     */
    public static int extraFiles(int names, int xattrBytes) {
        return names / NAMES_PER_FILE + xattrBytes / BLOCK_BYTES;
    }

    public Usage plus(Usage other) {
        return new Usage(blocks + other.blocks, files + other.files);
    }

    public Usage minus(Usage other) {
        return new Usage(blocks - other.blocks, files - other.files);
    }

    /** The greater value of each part. */
    public Usage max(Usage other) {
        return new Usage(Math.max(blocks, other.blocks), Math.max(files, other.files));
    }

    /**
     * Returns this sum capped so that further arithmetic cannot overflow. A sum that has already
     * overflowed is treated as huge.
     */
    public Usage capped() {
        return new Usage(capped(blocks), capped(files));
    }

    private static long capped(long sum) {
        return sum < 0 ? NO_LIMIT / 2 : Math.min(sum, NO_LIMIT / 2);
    }

    /** Returns the blocks in bytes, capped to fit into a long. */
    public long bytes() {
        return Math.min(blocks, Long.MAX_VALUE / BLOCK_BYTES) * BLOCK_BYTES;
    }
}
