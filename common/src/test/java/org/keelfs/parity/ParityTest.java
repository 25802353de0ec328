package org.keelfs.parity;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledIfSystemProperty;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.Payload;
import org.keelfs.model.Stripes;

final class ParityTest {
    private static final int STORED = Payload.STORED_SECTOR_BYTES;

    private static List<ByteBuffer> encoded(ErasureCode code) {
        var random = new Random(code.fragments());
        List<ByteBuffer> all =
                Stream.generate(() -> ByteBuffer.allocateDirect(STORED))
                        .limit(code.fragments())
                        .toList();
        for (ByteBuffer each : all.subList(0, code.data())) {
            byte[] bytes = new byte[STORED];
            random.nextBytes(bytes);
            Parity.putChecksums(each.put(0, bytes));
        }
        Parity.encode(code, all);
        return all;
    }

    @Test
    @DisabledIfSystemProperty(named = "keelfs.without.libisal2", matches = "true")
    void everyCodeSurvivesEveryLossOfItsParityCount() {
        List<ByteBuffer> outputs =
                Stream.generate(() -> ByteBuffer.allocateDirect(STORED))
                        .limit(ErasureCode.PARITY_MAX)
                        .toList();
        for (int k = 2; k <= ErasureCode.DATA_MAX; k++) {
            for (int m = 1; m <= ErasureCode.PARITY_MAX; m++) {
                var code = new ErasureCode(k, m);
                List<ByteBuffer> all = encoded(code);
                IntStream.range(0, 1 << code.fragments())
                        .filter(lost -> Integer.bitCount(lost) == code.parity())
                        .forEach(
                                lost -> {
                                    var sources = new TreeMap<Integer, ByteBuffer>();
                                    var wanted = new TreeMap<Integer, ByteBuffer>();
                                    for (int i = 0; i < all.size(); i++) {
                                        if ((lost >> i & 1) == 0) {
                                            sources.put(i, all.get(i));
                                        } else {
                                            wanted.put(i, outputs.get(wanted.size()));
                                        }
                                    }
                                    Parity.recover(code, sources, wanted);
                                    wanted.forEach(
                                            (i, bytes) ->
                                                    assertEquals(
                                                            all.get(i),
                                                            bytes,
                                                            () ->
                                                                    code
                                                                            + " without "
                                                                            + Integer
                                                                                    .toBinaryString(
                                                                                            lost)));
                                });
            }
        }
    }

    @Test
    @DisabledIfSystemProperty(named = "keelfs.without.libisal2", matches = "true")
    void theFirstParityIsXor() {
        List<ByteBuffer> all = encoded(ErasureCode.XOR);
        for (int at = 0; at < Payload.CRC_AT; at++) {
            assertEquals(all.get(0).get(at) ^ all.get(1).get(at), all.get(2).get(at));
        }
    }

    @Test
    void eachSectorOfAStreamHasOnePlace() {
        for (int k : new int[] {2, 3, 4, 12}) {
            for (int sectors = 1; sectors < 420; sectors++) {
                var stripes = new Stripes(new ErasureCode(k, 1), sectors);
                for (int sector = 0; sector < sectors; sector++) {
                    assertTrue(
                            stripes.fragmentOf(sector) < k
                                    && stripes.rowOf(sector) < stripes.rows());
                    assertEquals(
                            sector,
                            stripes.sectorAt(stripes.fragmentOf(sector), stripes.rowOf(sector)));
                }
            }
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "4", "1+1", "13+2", "4+0", "4+5", "-4+2", "4+2+1", "99999999999+1"})
    void anImpossibleCodeIsRefused(String text) {
        assertEquals(
                Errno.EINVAL,
                assertThrows(FsException.class, () -> ErasureCode.parse(text)).errno());
    }
}
