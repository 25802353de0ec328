package org.keelfs.client.pack;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.Channels;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.crypto.Sha256;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.SectorRun;
import org.keelfs.schema.PackForm;

final class PackImageTest {
    private static final int SECTOR = SectorRun.SECTOR_BYTES;
    private static final int SECTORS = 256;

    /** Holes, text and random bytes in turn, and an end inside a sector. */
    private static byte[] contents(long seed) {
        var random = new Random(seed);
        byte[] all = new byte[1 + random.nextInt(SECTORS * SECTOR)];
        for (int at = 0; at < all.length; ) {
            int end = Math.min(all.length, at + random.nextInt(30 * SECTOR));
            for (int kind = random.nextInt(3); at < end; at++) {
                all[at] = (byte) (kind == 0 ? 0 : kind == 1 ? 'a' + at % 7 : random.nextInt());
            }
        }
        return all;
    }

    private static PackForm form(PackIndex index, int dataSectors) {
        return new PackForm(
                ErasureCode.XOR, index.streamSectors(), dataSectors, new byte[0], new byte[0]);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void theIndexFindsEachSectorInTheStream(boolean lz4) throws IOException {
        long saved = 0;
        try (var image = new PackImage(SECTORS)) {
            for (int seed = 0; seed < 40; seed++) {
                byte[] file = contents(seed);
                assertEquals(
                        file.length,
                        image.readFrom(Channels.newChannel(new ByteArrayInputStream(file))));
                PackForm form = form(image.toStream(lz4), image.data().cardinality());
                assertTrue(form.fits(SECTORS));
                PackIndex index =
                        PackIndex.read(
                                image.bytes()
                                        .slice((form.streamSectors() - 2) * SECTOR, 2 * SECTOR),
                                form);
                var back = ByteBuffer.allocate(SECTORS * SECTOR);
                MessageDigest sha256 = Sha256.begin();
                index.data().stream()
                        .forEach(
                                sector -> {
                                    back.put(
                                            sector * SECTOR,
                                            sector(image, index, sector),
                                            0,
                                            SECTOR);
                                    sha256.update(back.slice(sector * SECTOR, SECTOR));
                                });
                assertArrayEquals(Arrays.copyOf(file, SECTORS * SECTOR), back.array());
                assertArrayEquals(sha256.digest(), index.sha256());
                saved += form.dataSectors() + 2 - form.streamSectors();
            }
        }
        assertEquals(lz4, saved > 0);
    }

    private static ByteBuffer sector(PackImage image, PackIndex index, int sector) {
        int from = index.placeOf(sector).first() * SECTOR;
        int length = index.compressedBytes(sector / 16);
        if (length == 0) {
            return image.bytes().slice(from, SECTOR);
        }
        var block = ByteBuffer.allocateDirect(Integer.bitCount(index.mask(sector / 16)) * SECTOR);
        assertEquals(
                block.limit(),
                image.bytes().slice(from, 4).order(ByteOrder.LITTLE_ENDIAN).getInt());
        Lz4Blocks.decompress(image.bytes().slice(from, length), block);
        return block.slice(index.rank(sector) * SECTOR, SECTOR);
    }

    @Test
    void aGarbledIndexOrBlockGivesEio() {
        var garbage = ByteBuffer.allocateDirect(2 * SECTOR);
        new Random(1).ints(2 * SECTOR / 4).forEach(garbage::putInt);
        garbage.flip().putInt(0, Integer.reverseBytes(2 * SECTOR));
        PackForm form = form(new PackIndex(new int[0], new byte[32]), 0);
        assertEquals(
                Errno.EIO,
                assertThrows(FsException.class, () -> PackIndex.read(garbage, form)).errno());
        assertEquals(
                Errno.EIO,
                assertThrows(
                                FsException.class,
                                () ->
                                        Lz4Blocks.decompress(
                                                garbage, ByteBuffer.allocateDirect(2 * SECTOR)))
                        .errno());
    }
}
