package org.keelfs.client.pack;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.channels.ReadableByteChannel;
import java.security.MessageDigest;
import java.util.BitSet;
import org.keelfs.crypto.Sha256;
import org.keelfs.model.SectorRun;
import org.keelfs.schema.PackForm;

/**
 * The buffer in which one chunk is converted to an erasure-coded chunk (pack). It first holds the
 * plaintext sectors, which are then compacted in place into the pack's stream. It can be reused.
 * Used by one thread at a time.
 */
public final class PackImage implements AutoCloseable {
    private static final int SECTOR = SectorRun.SECTOR_BYTES;
    private static final int BLOCK = PackIndex.BLOCK_SECTORS;
    private final Arena arena = Arena.ofShared();
    private final int chunkSectors;
    private final MemorySegment memory;
    private final ByteBuffer bytes;
    private final ByteBuffer scratch = arena.allocate(Lz4Blocks.SCRATCH_BYTES).asByteBuffer();
    private final BitSet data = new BitSet();

    PackImage(int chunkSectors) {
        this.chunkSectors = chunkSectors;
        this.memory =
                arena.allocate((long) (chunkSectors + PackForm.INDEX_SECTORS) * SECTOR, SECTOR);
        this.bytes = memory.asByteBuffer();
    }

    /**
     * Reads the next chunk of a file. Sectors of zeros become holes.
     *
     * @return the number of bytes; less than a chunk only at the end
     */
    public int readFrom(ReadableByteChannel from) throws IOException {
        ByteBuffer plain = bytes.slice(0, chunkSectors * SECTOR);
        for (int count = 0; count >= 0 && plain.hasRemaining(); ) {
            count = from.read(plain);
        }
        int length = plain.position();
        int sectors = Math.ceilDiv(length, SECTOR);
        memory.asSlice(length, sectors * SECTOR - length).fill((byte) 0);
        ByteBuffer zeros = ByteBuffer.allocate(SECTOR);
        clear();
        for (int sector = 0; sector < sectors; sector++) {
            data.set(sector, !bytes.slice(sector * SECTOR, SECTOR).equals(zeros));
        }
        return length;
    }

    void clear() {
        data.clear();
    }

    /** Sector s lies at s * 4096, in the chunk or in the stream. */
    ByteBuffer bytes() {
        return bytes;
    }

    /** The sectors of the chunk that have data. */
    BitSet data() {
        return data;
    }

    /**
     * Turns the plain sectors into the stream. A block is compressed only if that saves a sector.
     */
    PackIndex toStream(boolean lz4) {
        MessageDigest sha256 = Sha256.begin();
        int[] entries = new int[Math.ceilDiv(data.length(), BLOCK)];
        int end = 0;
        for (int block = 0; block < entries.length; block++) {
            int mask = gather(block, end);
            int sectors = Integer.bitCount(mask);
            ByteBuffer plain = bytes.slice(end * SECTOR, sectors * SECTOR);
            sha256.update(plain.duplicate());
            int length =
                    lz4 && sectors > 1 ? Lz4Blocks.compress(plain, scratch) : Integer.MAX_VALUE;
            boolean shrinks = Math.ceilDiv(length, SECTOR) < sectors;
            if (shrinks) {
                sectors = Math.ceilDiv(length, SECTOR);
                plain.put(0, scratch, 0, length);
                memory.asSlice((long) end * SECTOR + length, sectors * SECTOR - length)
                        .fill((byte) 0);
            }
            entries[block] = PackIndex.entry(mask, shrinks ? length : 0);
            end += sectors;
        }
        var index = new PackIndex(entries, sha256.digest());
        index.write(bytes.slice(end * SECTOR, PackForm.INDEX_SECTORS * SECTOR));
        return index;
    }

    /**
     * Moves a block's data sectors to the current end of the stream, which never lies beyond them.
     * Returns their mask.
     */
    private int gather(int block, int end) {
        int mask = 0;
        for (int i = 0; i < BLOCK; i++) {
            long from = (long) block * BLOCK + i;
            long to = (long) end + Integer.bitCount(mask);
            if (data.get((int) from)) {
                mask |= 1 << i;
                if (from != to) {
                    MemorySegment.copy(memory, from * SECTOR, memory, to * SECTOR, SECTOR);
                }
            }
        }
        return mask;
    }

    @Override
    public void close() {
        arena.close();
    }
}
