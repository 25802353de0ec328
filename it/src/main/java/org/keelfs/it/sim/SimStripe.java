package org.keelfs.it.sim;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.function.IntToLongFunction;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.crypto.Sha256;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.SectorRun;
import org.keelfs.schema.PackRow;

/**
 * The contents of an erasure-coded chunk (pack) under the 2+1 code. Each sector is a 16-bit number,
 * and each fragment is one number. A fragment's hash is that number itself, so that the row of a
 * pack reveals its true contents.
 */
record SimStripe(long stream) {
    static final ErasureCode CODE = ErasureCode.XOR;
    private static final long EVEN_BYTES = 0x00FF00FF00FF00FFL;
    private static final long SECTOR_MASK = 0xFFFF;

    static SimStripe of(List<Long> sectors) {
        long stream = 0;
        for (int i = 0; i < sectors.size(); i++) {
            Invariant.check(sectors.get(i) <= SECTOR_MASK, "a value has 16 bits");
            stream |= sectors.get(i) << (Short.SIZE * i);
        }
        return new SimStripe(stream);
    }

    static SimStripe of(PackRow pack) {
        return decode(i -> ByteBuffer.wrap(pack.fragments().get(i).sha256()).getLong());
    }

    private static SimStripe decode(IntToLongFunction data) {
        return new SimStripe(data.applyAsLong(0) | (data.applyAsLong(1) << Byte.SIZE));
    }

    /** Decodes the stripe, or returns null if there are fewer than k fragments. */
    static @Nullable SimStripe decode(Map<Integer, Long> fragments) {
        long all = fragments.values().stream().reduce(0L, (a, b) -> a ^ b);
        return fragments.size() < CODE.data() ? null : decode(i -> fragments.getOrDefault(i, all));
    }

    static byte[] hash(long value) {
        return ByteBuffer.allocate(Sha256.BYTES).putLong(value).array();
    }

    long fragment(int i) {
        return i < CODE.data()
                ? (stream >>> (Byte.SIZE * i)) & EVEN_BYTES
                : fragment(0) ^ fragment(1);
    }

    /** Puts the pack's sectors into the values of a run. */
    List<Long> fill(SectorRun run, List<Long> values, BitSet sectors) {
        var filled = new ArrayList<>(values);
        sectors.stream()
                .forEach(
                        i ->
                                filled.set(
                                        i - run.first(),
                                        (stream >>> (Short.SIZE * i)) & SECTOR_MASK));
        return filled;
    }
}
