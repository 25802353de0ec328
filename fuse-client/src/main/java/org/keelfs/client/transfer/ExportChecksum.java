package org.keelfs.client.transfer;

import java.io.IOException;
import java.io.OutputStream;
import java.util.HexFormat;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.CRC32;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.volume.EntryPath;

/**
 * Computes the checksums that protect an export against damage. Used by one thread.
 *
 * <p>Each pax header ends with the comment {@code crc32 BLOCK STREAM}. BLOCK covers the header
 * block of the entry that follows, and STREAM covers every byte of the stream before it. An entry's
 * name and attributes can therefore be verified before they are used, and its data as soon as the
 * next pax header has been read. A missing entry changes all later checksums.
 *
 * <p>The checksum is CRC-32 because the commands run without C2, and C1 has fast code for no other.
 */
final class ExportChecksum {
    /** The length of STREAM, with the newline that ends its record. */
    static final int TAIL_BYTES = 9;

    /** The length of the whole record. */
    static final int RECORD_BYTES = 35;

    private static final String START = RECORD_BYTES + " " + PaxRecords.COMMENT + "=crc32 ";
    private static final Pattern BEFORE_TAIL = Pattern.compile(START + "([0-9a-f]{8}) ");

    private final CRC32 stream = new CRC32();

    /** Adds the next bytes of the stream. */
    void update(byte[] bytes, int offset, int count) {
        stream.update(bytes, offset, count);
    }

    /** Returns STREAM for the bytes so far, with its newline. */
    String tail() {
        return hex(stream) + "\n";
    }

    /** Returns BLOCK for a header block. */
    static String of(byte[] block) {
        var crc = new CRC32();
        crc.update(block);
        return hex(crc);
    }

    private static String hex(CRC32 crc) {
        return HexFormat.of().toHexDigits((int) crc.getValue());
    }

    /**
     * Writes the record.
     *
     * @param out passes its bytes to {@link #update}
     */
    void writeRecord(OutputStream out, byte[] block) throws IOException {
        out.write(EntryPath.bytes(START + of(block) + " "));
        out.write(EntryPath.bytes(tail()));
    }

    /** Returns BLOCK from a pax header without its last {@link #TAIL_BYTES}, or null. */
    static @Nullable String blockIn(String records) {
        int at = Math.max(0, records.length() + TAIL_BYTES - RECORD_BYTES);
        Matcher found = BEFORE_TAIL.matcher(records).region(at, records.length());
        return found.matches() ? found.group(1) : null;
    }
}
