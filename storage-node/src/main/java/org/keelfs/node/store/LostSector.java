package org.keelfs.node.store;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.register.ValueRun;

/**
 * A placeholder for a stored sector whose bytes are lost. Healing transfers it with the sector's
 * timestamp, so that one lost sector does not prevent the rest of the chunk from being copied. The
 * receiver marks the sector as damaged: reads of it fail, and an intact copy can still repair it.
 */
public final class LostSector {
    /** Marker that replaces the first bytes of the ciphertext. */
    private static final byte[] MARK =
            "KEELFS: THIS SECTOR IS LOST.".getBytes(StandardCharsets.US_ASCII);

    private static final byte[] STORED = stored();

    private LostSector() {}

    private static byte[] stored() {
        var crc = new CRC32C();
        crc.update(MARK);
        crc.update(new byte[SectorRun.SECTOR_BYTES]);
        return ByteBuffer.allocate(Payload.STORED_SECTOR_BYTES)
                .order(ByteOrder.LITTLE_ENDIAN)
                .put(MARK)
                .putInt(Payload.CRC_AT, (int) crc.getValue())
                .array();
    }

    /**
     * Overwrites the stored sectors [from, end), counted from the buffer's position, with the
     * placeholder.
     */
    public static void fill(ByteBuffer sectors, int from, int end) {
        for (int i = from; i < end; i++) {
            sectors.put(sectors.position() + i * Payload.STORED_SECTOR_BYTES, STORED);
        }
    }

    /** Whether a value returned by {@link #split} consists of lost sectors. */
    public static boolean isLost(ValueRun value) {
        return isLost(value, 0);
    }

    private static boolean isLost(ValueRun value, int index) {
        if (!(value.payload() instanceof PayloadBuffer payload)) {
            return false;
        }
        ByteBuffer bytes = payload.bytes();
        int at = bytes.position() + index * Payload.STORED_SECTOR_BYTES;
        return bytes.get(at) == MARK[0]
                && bytes.slice(at, MARK.length).equals(ByteBuffer.wrap(MARK));
    }

    /** Cuts a value into parts that have only lost sectors or only good ones. */
    public static List<ValueRun> split(ValueRun value) {
        var parts = new ArrayList<ValueRun>();
        SectorRun run = value.run();
        int from = 0;
        for (int i = 1; i <= run.count(); i++) {
            if (i == run.count() || isLost(value, i) != isLost(value, from)) {
                parts.add(value.within(new SectorRun(run.first() + from, i - from)));
                from = i;
            }
        }
        return parts;
    }
}
