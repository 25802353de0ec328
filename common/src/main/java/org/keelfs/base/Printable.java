package org.keelfs.base;

import java.util.HexFormat;

/**
 * Makes untrusted text safe for terminals and logs. A file name may contain escape sequences that
 * control a terminal, or a line break that forges a log line. Stateless.
 */
public final class Printable {
    private Printable() {}

    /** The text with each control character as an escape, such as {@code \x1b}. */
    public static String of(String text) {
        if (text.chars().noneMatch(Printable::isControl)) {
            return text;
        }
        var shown = new StringBuilder();
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            if (!isControl(c)) {
                shown.append(c);
            } else if (c <= 0xff) {
                shown.append("\\x").append(HexFormat.of().toHexDigits((byte) c));
            } else {
                shown.append("\\u").append(HexFormat.of().toHexDigits(c));
            }
        }
        return shown.toString();
    }

    /** Control codes, separators of lines, and the marks that reverse the direction of a text. */
    public static boolean isControl(int c) {
        return Character.isISOControl(c)
                || (c >= 0x2028 && c <= 0x202e)
                || (c >= 0x2066 && c <= 0x2069);
    }
}
