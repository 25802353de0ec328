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

    /** One file counts as 4 PiB at most, four times the largest quota. So sums do not overflow. */
    private static final long FILE_BLOCKS_MAX = 1L << 40;

    /** The last chunk of a file reaches beyond its end by less than the largest chunk. */
    private static final long CHUNK_BYTES_MAX = 64 << 20;

    /** So many long names take a block. */
    private static final int NAMES_PER_FILE = 16;

    /** The blocks of a file with this size. */
    public static long blocksOf(long bytes) {
        return Math.clamp(Math.ceilDiv(bytes, BLOCK_BYTES), 0, FILE_BLOCKS_MAX);
    }

    /** The blocks that a file counts at least if it has a chunk that ends here. */
    public static long blocksOfChunkEnd(long end) {
        return blocksOf(end - CHUNK_BYTES_MAX);
    }

    /** One inode as programs see it. Only regular files have blocks. */
    public static Usage of(Attributes inode) {
        return new Usage(inode.isRegular() ? blocksOf(inode.size()) : 0, 1);
    }

    /**
     * One inode as the server counts it. Chunks far beyond the end of the file count too: a
     * malicious client may never send a size.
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

    /** {@link #extraFiles(int, int)} of an inode. The links of a directory are no names. */
    public static int extraFiles(InodeRow row) {
        return extraFiles(row.isDirectory() ? 0 : row.attributes().linkCount(), row.xattrBytes());
    }

    /**
     * The further files that an inode counts for its names and its extended attributes. Both take
     * space on the metadata disk.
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

    /** This sum, fit for arithmetic. A sum that has overflowed counts as huge. */
    public Usage capped() {
        return new Usage(capped(blocks), capped(files));
    }

    private static long capped(long sum) {
        return sum < 0 ? NO_LIMIT / 2 : Math.min(sum, NO_LIMIT / 2);
    }

    /** The blocks in bytes, as far as a long goes. */
    public long bytes() {
        return Math.min(blocks, Long.MAX_VALUE / BLOCK_BYTES) * BLOCK_BYTES;
    }
}
