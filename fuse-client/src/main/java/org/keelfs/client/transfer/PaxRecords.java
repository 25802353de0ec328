package org.keelfs.client.transfer;

import java.math.BigDecimal;
import java.util.HashMap;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.regex.Pattern;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.model.Name;

/**
 * Formats and parses the records of a pax(1) extended header, as strings with one char per byte.
 * Stateless.
 *
 * <p>Commons Compress reads and writes the header blocks, but is not used for these records. It
 * treats them as UTF-8, which corrupts binary xattrs and names in other encodings. It also
 * truncates times to 100 ns, and rejects sparse files of 2 GiB or more.
 */
final class PaxRecords {
    /** Size limit of an extended header. The xattrs of an inode take at most 256 KiB. */
    static final int HEADER_BYTES_MAX = 4 << 20;

    /** Other programs ignore the records with this key without a warning. */
    static final String COMMENT = "comment";

    static final String XATTR = "SCHILY.xattr.";
    static final String ACCESS_ACL = "SCHILY.acl.access";
    static final String DEFAULT_ACL = "SCHILY.acl.default";
    static final String FLAGS = "SCHILY.fflags";
    static final String SPARSE_MAJOR = "GNU.sparse.major";
    static final String SPARSE_NAME = "GNU.sparse.name";
    static final String SPARSE_SIZE = "GNU.sparse.realsize";
    static final String SPARSE_MAP = "GNU.sparse.map";

    /** Maximum number of data ranges of one sparse file. This many take 24 MiB of heap. */
    static final int RANGES_MAX = 1_000_000;

    private static final int NS_DIGITS = 9;
    private static final Pattern TIME = Pattern.compile("-?[0-9]{1,18}(\\.[0-9]{1,18})?");

    private PaxRecords() {}

    /** Appends one record. The length at the start of a record includes its own digits. */
    static void append(StringBuilder header, String key, String value) {
        int rest = key.length() + value.length() + " =\n".length();
        int length = rest + Integer.toString(rest + Integer.toString(rest).length()).length();
        header.append(length).append(' ').append(key).append('=').append(value).append('\n');
    }

    /** Throws an IllegalArgumentException at a bad record. */
    static void parse(String header, BiConsumer<String, String> records) {
        int at = 0;
        while (at < header.length()) {
            int space = header.indexOf(' ', at);
            int equals = header.indexOf('=', at);
            long end = space < 0 ? 0 : (long) at + Integer.parseInt(header, at, space, 10);
            if (space < 0
                    || equals < space
                    || end <= equals
                    || end > header.length()
                    || header.charAt((int) end - 1) != '\n') {
                throw new IllegalArgumentException("a bad extended header");
            }
            records.accept(
                    header.substring(space + 1, equals),
                    header.substring(equals + 1, (int) end - 1));
            at = (int) end;
        }
    }

    /**
     * The records of one entry. The repeated keys of the sparse format 0.0 become one map, as in
     * 0.1.
     */
    static Map<String, String> ofEntry(String header) {
        var records = new HashMap<String, String>();
        var map = new StringBuilder();
        parse(
                header,
                (key, value) -> {
                    switch (key) {
                        case "GNU.sparse.offset", "GNU.sparse.numbytes" ->
                                map.append(value).append(',');
                        case "GNU.sparse.size" -> records.put(SPARSE_SIZE, value);
                        case COMMENT -> records.putIfAbsent(key, value);
                        default -> records.put(key, value);
                    }
                });
        if (!map.isEmpty()) {
            records.put(SPARSE_MAP, map.toString());
        }
        return records;
    }

    static String formatTime(long timeNs) {
        return BigDecimal.valueOf(timeNs, NS_DIGITS).toPlainString();
    }

    static long parseTime(String seconds) {
        if (!TIME.matcher(seconds).matches()) {
            throw new IllegalArgumentException("a bad time");
        }
        var time = new BigDecimal(seconds);
        long whole = time.longValue();
        return AttributeChange.timeNs(
                whole,
                time.subtract(BigDecimal.valueOf(whole)).movePointRight(NS_DIGITS).longValue());
    }

    /**
     * Returns the record key for an xattr. A key cannot contain an equals sign, so the name is
     * escaped as GNU tar does it.
     */
    static String keyOf(Name xattr) {
        return XATTR + EntryPath.raw(xattr.bytes()).replace("%", "%25").replace("=", "%3D");
    }

    static Name xattrOf(String key) {
        return Name.of(
                EntryPath.bytes(
                        key.substring(XATTR.length()).replace("%3D", "=").replace("%25", "%")));
    }
}
