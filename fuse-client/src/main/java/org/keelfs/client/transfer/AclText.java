package org.keelfs.client.transfer;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;

/**
 * Converts an ACL between the extended attribute of Linux and the text of acl(5), which tar stores.
 * Stateless.
 */
final class AclText {
    private static final int VERSION = 2;
    private static final int ENTRY_BYTES = 8;
    private static final int NO_ID = -1;
    private static final String RIGHTS = "rwx";

    /**
     * Tag names. The tag value of an entry is 1 shifted left by its index in this list. Where a
     * name appears twice, the second is the variant with an id.
     */
    private static final List<String> TAGS =
            List.of("user", "user", "group", "group", "mask", "other");

    private record AclLine(int tag, int permissions, int id) {}

    private AclText() {}

    /** Converts the xattr value to text, with numeric user and group ids. */
    static String format(byte[] xattr) {
        ByteBuffer in =
                ByteBuffer.wrap(xattr).order(ByteOrder.LITTLE_ENDIAN).position(Integer.BYTES);
        var text = new StringBuilder();
        while (in.hasRemaining()) {
            int index = Integer.numberOfTrailingZeros(in.getShort());
            int permissions = in.getShort();
            int id = in.getInt();
            String tag = TAGS.get(index);
            text.append(tag)
                    .append(':')
                    .append(index == TAGS.indexOf(tag) ? "" : Integer.toUnsignedString(id))
                    .append(':');
            for (int i = 0; i < RIGHTS.length(); i++) {
                text.append((permissions & (4 >> i)) == 0 ? '-' : RIGHTS.charAt(i));
            }
            text.append('\n');
        }
        return text.toString();
    }

    /** Converts text to the xattr value. User and group names are resolved on this host. */
    static byte[] parse(String text) {
        List<AclLine> lines =
                Stream.of(text.replaceAll("#.*", "").split("[,\n]"))
                        .filter(line -> !line.isBlank())
                        .map(line -> parseLine(line.strip()))
                        .sorted(
                                Comparator.comparingInt(AclLine::tag)
                                        .thenComparing(AclLine::id, Integer::compareUnsigned))
                        .toList();
        ByteBuffer out =
                ByteBuffer.allocate(Integer.BYTES + lines.size() * ENTRY_BYTES)
                        .order(ByteOrder.LITTLE_ENDIAN)
                        .putInt(VERSION);
        lines.forEach(
                line ->
                        out.putShort((short) line.tag())
                                .putShort((short) line.permissions())
                                .putInt(line.id()));
        return out.array();
    }

    /** star and bsdtar add the id as a fourth field. */
    private static AclLine parseLine(String line) {
        String[] fields = line.split(":", -1);
        FsException.require(
                fields.length >= 3 && TAGS.contains(fields[0]) && fields[2].matches("[r-][w-][x-]"),
                Errno.EINVAL,
                "an ACL cannot be read");
        int permissions = 0;
        for (int i = 0; i < RIGHTS.length(); i++) {
            permissions |= fields[2].charAt(i) == '-' ? 0 : 4 >> i;
        }
        if (fields[1].isEmpty()) {
            return new AclLine(1 << TAGS.indexOf(fields[0]), permissions, NO_ID);
        }
        String who = fields[fields.length > 3 ? 3 : 1];
        int id =
                who.matches("[0-9]{1,10}")
                        ? (int) Long.parseLong(who)
                        : LocalFiles.idOf(who, fields[0].equals("group"));
        return new AclLine(1 << TAGS.lastIndexOf(fields[0]), permissions, id);
    }
}
