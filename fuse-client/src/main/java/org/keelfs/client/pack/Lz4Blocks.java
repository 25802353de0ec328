package org.keelfs.client.pack;

import java.nio.ByteBuffer;
import net.jpountz.lz4.LZ4Exception;
import net.jpountz.lz4.LZ4Factory;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.SectorRun;

/**
 * Compresses the blocks of erasure-coded chunks (packs). A compressed block consists of the
 * original size in 4 bytes, little endian, followed by an LZ4 block. Thread-safe.
 */
final class Lz4Blocks {
    /** Buffer size that is sufficient for any result of {@link #compress}. */
    static final int SCRATCH_BYTES = (PackIndex.BLOCK_SECTORS + 1) * SectorRun.SECTOR_BYTES;

    private static final LZ4Factory LZ4 = LZ4Factory.fastestInstance();

    private Lz4Blocks() {}

    /** Compresses all of {@code plain}. Returns the number of bytes in {@code scratch}. */
    static int compress(ByteBuffer plain, ByteBuffer scratch) {
        scratch.putInt(0, Integer.reverseBytes(plain.limit()));
        return Integer.BYTES
                + LZ4.fastCompressor()
                        .compress(
                                plain,
                                0,
                                plain.limit(),
                                scratch,
                                Integer.BYTES,
                                scratch.limit() - Integer.BYTES);
    }

    /**
     * Decompresses all of {@code compressed} into all of {@code plain}. EIO if it has another size,
     * or is garbled.
     */
    static void decompress(ByteBuffer compressed, ByteBuffer plain) {
        try {
            FsException.require(
                    compressed.limit() > Integer.BYTES
                            && Integer.reverseBytes(compressed.getInt(0)) == plain.limit()
                            && LZ4.safeDecompressor()
                                            .decompress(
                                                    compressed,
                                                    Integer.BYTES,
                                                    compressed.limit() - Integer.BYTES,
                                                    plain,
                                                    0,
                                                    plain.limit())
                                    == plain.limit(),
                    Errno.EIO,
                    "a block of a pack has a wrong size");
        } catch (LZ4Exception e) {
            throw new FsException(Errno.EIO, "a block of a pack is not LZ4", e);
        }
    }
}
