package org.keelfs.model;

/**
 * Opaque bytes of stored sectors, so that state machines never see a buffer. The content of a run
 * of n sectors is n stored sectors one after another, each {@link #STORED_SECTOR_BYTES} long:
 *
 * <pre>
 * offset size
 *      0 4096  ciphertext
 *   4096   16  tag (AES-GCM)
 *   4112   12  nonce (AES-GCM)
 *   4124    4  CRC-32C of all before it, little endian
 * </pre>
 */
public interface Payload {
    /** Number of bytes that follow the ciphertext in each stored sector. */
    int ENVELOPE_BYTES = 32;

    /** Bytes of one stored sector. */
    int STORED_SECTOR_BYTES = ENVELOPE_BYTES + SectorRun.SECTOR_BYTES;

    /** Offset of the CRC in a stored sector. */
    int CRC_AT = STORED_SECTOR_BYTES - Integer.BYTES;

    /** Length in bytes. */
    int length();

    /** A view of a part. It shares the bytes and their reference count. */
    Payload slice(int offset, int length);

    /** A view of the stored sectors {@code [firstIndex, firstIndex + sectorCount)} of this run. */
    default Payload sectors(int firstIndex, int sectorCount) {
        return slice(firstIndex * STORED_SECTOR_BYTES, sectorCount * STORED_SECTOR_BYTES);
    }
}
