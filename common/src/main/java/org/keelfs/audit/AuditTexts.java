package org.keelfs.audit;

import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import org.keelfs.base.Printable;

/**
 * Makes untrusted names and texts printable, unambiguous and short enough for the audit log.
 * Stateless.
 */
public final class AuditTexts {
    /** The detail of an entry that only counts events. */
    public static final String NOT_LISTED = "too many to list";

    /** The limit of a text in audit.proto. */
    private static final int BYTES_MAX = 1_000;

    /**
     * Number of leading characters that are kept when a text is shortened. Each takes at most three
     * bytes.
     */
    private static final int HEAD_CHARS = 130;

    private static final int TAIL_CHARS = 200;

    private AuditTexts() {}

    /**
     * One component of a path. Control characters, slashes, backslashes and bytes that are not
     * UTF-8 become escapes.
     */
    public static String name(byte[] bytes) {
        boolean plain = true;
        for (byte b : bytes) {
            plain &= isPlain(b);
        }
        if (plain) {
            return new String(bytes, StandardCharsets.US_ASCII);
        }
        try {
            String text =
                    StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
            return Printable.of(text.replace("\\", "\\x5c").replace("/", "\\x2f"));
        } catch (CharacterCodingException _) {
            var text = new StringBuilder();
            for (byte b : bytes) {
                text.append(
                        isPlain(b) ? Character.toString(b) : "\\x" + HexFormat.of().toHexDigits(b));
            }
            return text.toString();
        }
    }

    private static boolean isPlain(byte b) {
        return b >= ' ' && b <= '~' && b != '/' && b != '\\';
    }

    /** Makes arbitrary text free of control characters, and shortens it if necessary. */
    public static String text(String text) {
        return shortened(Printable.of(text));
    }

    /** Cuts out the middle of a text that is too long. */
    static String shortened(String text) {
        if (text.length() <= BYTES_MAX / 3
                || text.getBytes(StandardCharsets.UTF_8).length <= BYTES_MAX) {
            return text;
        }
        return text.substring(0, HEAD_CHARS) + "..." + text.substring(text.length() - TAIL_CHARS);
    }
}
