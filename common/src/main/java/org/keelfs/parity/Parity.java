package org.keelfs.parity;

import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.zip.CRC32C;
import org.keelfs.base.Invariant;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.Payload;

/**
 * Erasure coding and reconstruction: computes rows of fragments from other fragments. The code
 * covers whole stored, encrypted sectors ({@link Payload}), so it needs no key. Each computed
 * sector then gets its own checksum. Thread-safe.
 */
public final class Parity {

    private Parity() {}

    /** Throws EIO with a one-line message unless ISA-L is installed. */
    public static void requireLibrary() {
        var _ = Isal.get();
    }

    /**
     * Fills the m parity fragments that follow the k data fragments. The buffers are as in {@link
     * #recover}.
     */
    public static void encode(ErasureCode code, List<ByteBuffer> fragments) {
        var sources = new TreeMap<Integer, ByteBuffer>();
        var wanted = new TreeMap<Integer, ByteBuffer>();
        for (int i = 0; i < code.fragments(); i++) {
            (i < code.data() ? sources : wanted).put(i, fragments.get(i));
        }
        recover(code, sources, wanted);
    }

    /**
     * Fills rows of any fragments from the same rows of k others. The buffers are direct, and have
     * the same number of stored sectors from their positions on. No position moves.
     *
     * @param sources exactly k, by the index of their fragment
     * @param wanted at least one, by the index of its fragment
     */
    public static void recover(
            ErasureCode code,
            SortedMap<Integer, ByteBuffer> sources,
            SortedMap<Integer, ByteBuffer> wanted) {
        Invariant.check(
                sources.size() == code.data() && !wanted.isEmpty(),
                "%s decodes from k fragments",
                code);
        int length = sources.firstEntry().getValue().remaining();
        Isal.get()
                .recover(
                        code,
                        indexes(sources),
                        segments(sources, length),
                        indexes(wanted),
                        segments(wanted, length),
                        length);
        wanted.values().forEach(Parity::putChecksums);
    }

    private static int[] indexes(SortedMap<Integer, ByteBuffer> buffers) {
        return buffers.keySet().stream().mapToInt(Integer::intValue).toArray();
    }

    private static List<MemorySegment> segments(
            SortedMap<Integer, ByteBuffer> buffers, int length) {
        // Native code checks no bounds.
        buffers.values()
                .forEach(
                        each ->
                                Invariant.check(
                                        each.remaining() == length,
                                        "all fragments have the same rows"));
        return buffers.values().stream().map(MemorySegment::ofBuffer).toList();
    }

    /** Sets the CRC-32C of each stored sector from the position on. The position does not move. */
    public static void putChecksums(ByteBuffer sectors) {
        ByteBuffer bytes = sectors.slice().order(ByteOrder.LITTLE_ENDIAN);
        var crc = new CRC32C();
        for (int at = 0; at < bytes.limit(); at += Payload.STORED_SECTOR_BYTES) {
            crc.reset();
            crc.update(bytes.slice(at, Payload.CRC_AT));
            bytes.putInt(at + Payload.CRC_AT, (int) crc.getValue());
        }
    }
}
