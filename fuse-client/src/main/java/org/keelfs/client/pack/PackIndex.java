package org.keelfs.client.pack;

import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.BitSet;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.crypto.Sha256;
import org.keelfs.model.SectorRun;
import org.keelfs.schema.PackForm;

/**
 * The index at the end of the stream of an erasure-coded chunk (pack), which gives the location of
 * each block. Immutable.
 *
 * <p>A block is 16 sectors of the chunk. The stream contains the block's data sectors, either as
 * they are, or as their size (4 bytes, little endian) followed by one LZ4 block. Each block begins
 * at a sector boundary. The first sector of the index has 4 bytes for each block: a bit for each
 * sector with data, and the compressed length or 0. The second sector has the SHA-256 of all
 * sectors with data.
 */
final class PackIndex {
    static final int BLOCK_SECTORS = 16;
    private static final int SECTOR = SectorRun.SECTOR_BYTES;
    private static final int BLOCKS_MAX = SECTOR / Integer.BYTES;
    private final int[] entries;

    /** The first sector of each block in the stream, and the end of the last one. */
    private final int[] starts;

    private final byte[] sha256;

    /**
     * Creates an index.
     *
     * @param entries one result of {@link #entry} for each block
     */
    PackIndex(int[] entries, byte[] sha256) {
        int count = entries.length;
        while (count > 0 && entries[count - 1] == 0) {
            count--;
        }
        this.entries = Arrays.copyOf(entries, count);
        this.sha256 = sha256;
        this.starts = new int[count + 1];
        for (int block = 0; block < count; block++) {
            starts[block + 1] =
                    starts[block]
                            + (compressedBytes(block) == 0
                                    ? Integer.bitCount(mask(block))
                                    : Math.ceilDiv(compressedBytes(block), SECTOR));
        }
    }

    static int entry(int mask, int compressedBytes) {
        return mask << Short.SIZE | compressedBytes;
    }

    /**
     * Reads the index from two sectors. Fails with EIO if it does not match the pack's metadata
     * row.
     */
    static PackIndex read(ByteBuffer sectors, PackForm form) {
        int[] entries = new int[BLOCKS_MAX];
        sectors.slice(0, SECTOR).asIntBuffer().get(entries);
        byte[] sha256 = new byte[Sha256.BYTES];
        sectors.get(SECTOR, sha256);
        var index = new PackIndex(entries, sha256);
        FsException.require(
                index.streamSectors() == form.streamSectors()
                        && index.data().cardinality() == form.dataSectors(),
                Errno.EIO,
                "the index of a pack does not fit its row");
        return index;
    }

    /** Writes the two sectors into an empty buffer of their size. */
    void write(ByteBuffer sectors) {
        MemorySegment.ofBuffer(sectors).fill((byte) 0);
        sectors.asIntBuffer().put(entries);
        sectors.put(SECTOR, sha256);
    }

    /** Bit i is set if sector i of the block has data. */
    int mask(int block) {
        return entries[block] >>> Short.SIZE;
    }

    /**
     * Returns the compressed length of a block, including the 4-byte size, or 0 if the block is not
     * compressed.
     */
    int compressedBytes(int block) {
        return entries[block] & 0xFFFF;
    }

    int streamSectors() {
        return starts[entries.length] + PackForm.INDEX_SECTORS;
    }

    /** The position of a sector with data among those of its block. */
    int rank(int sector) {
        return Integer.bitCount(
                mask(sector / BLOCK_SECTORS) & ((1 << (sector % BLOCK_SECTORS)) - 1));
    }

    /** The part of the stream that a read of this sector with data needs. */
    SectorRun placeOf(int sector) {
        int block = sector / BLOCK_SECTORS;
        return compressedBytes(block) == 0
                ? new SectorRun(starts[block] + rank(sector), 1)
                : SectorRun.between(starts[block], starts[block + 1]);
    }

    /** The sectors with data, in a new set. */
    BitSet data() {
        long[] words = new long[Math.ceilDiv(entries.length, 4)];
        for (int block = 0; block < entries.length; block++) {
            words[block / 4] |= (long) mask(block) << (block % 4 * BLOCK_SECTORS);
        }
        return BitSet.valueOf(words);
    }

    /** Returns the hash of all data sectors. The caller must not modify it. */
    byte[] sha256() {
        return sha256;
    }
}
