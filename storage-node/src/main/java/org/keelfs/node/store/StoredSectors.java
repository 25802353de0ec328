package org.keelfs.node.store;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.zip.CRC32C;
import org.keelfs.model.Payload;

/** Checks the CRC-32C of stored sectors ({@link Payload}). */
public final class StoredSectors {

    private StoredSectors() {}

    /**
     * Index of the first sector, from {@code from} on, with a wrong checksum, or the number of
     * sectors when all are good. The buffer holds whole stored sectors from its position on; the
     * position does not move.
     */
    public static int firstBad(ByteBuffer sectors, int from) {
        var bytes = sectors.duplicate().order(ByteOrder.LITTLE_ENDIAN);
        int base = bytes.position();
        int count = bytes.remaining() / Payload.STORED_SECTOR_BYTES;
        var crc = new CRC32C();
        for (int i = from; i < count; i++) {
            int at = base + i * Payload.STORED_SECTOR_BYTES;
            crc.reset();
            crc.update(bytes.limit(at + Payload.CRC_AT).position(at));
            bytes.limit(at + Payload.STORED_SECTOR_BYTES);
            if ((int) crc.getValue() != bytes.getInt(at + Payload.CRC_AT)) {
                return i;
            }
        }
        return count;
    }
}
