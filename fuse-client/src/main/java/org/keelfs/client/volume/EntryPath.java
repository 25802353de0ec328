package org.keelfs.client.volume;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.StringJoiner;
import java.util.stream.Collectors;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.Name;

/**
 * A path relative to the top of a tree. A directory sorts immediately before its contents.
 *
 * @param raw the path with one char per byte, because names need not be UTF-8; empty for the top
 */
public record EntryPath(String raw) implements Comparable<EntryPath> {
    public static final EntryPath TOP = new EntryPath("");

    /**
     * Limit on the length of a path, four times PATH_MAX. The {@link #steps} of such a path take at
     * most 64 MiB.
     */
    private static final int BYTES_MAX = 16 << 10;

    /** Parses an untrusted path. Rejects any path that could escape from the tree. */
    public static EntryPath parse(String raw) {
        FsException.require(!raw.startsWith("/"), Errno.EINVAL, "the path is absolute");
        FsException.require(raw.indexOf(0) < 0, Errno.EINVAL, "the path has a NUL");
        FsException.require(
                raw.length() <= BYTES_MAX, Errno.ENAMETOOLONG, "the path has more than 16 KiB");
        var path = new StringJoiner("/");
        for (String part : raw.split("/", -1)) {
            FsException.require(!part.equals(".."), Errno.EINVAL, "the path has '..'");
            FsException.require(
                    part.length() <= Name.BYTES_MAX,
                    Errno.ENAMETOOLONG,
                    "a name has more than 255 bytes");
            if (!part.isEmpty() && !part.equals(".")) {
                path.add(part);
            }
        }
        return new EntryPath(path.toString());
    }

    /** The path of these names, beginning at the top. */
    public static EntryPath of(List<Name> names) {
        return new EntryPath(
                names.stream().map(name -> raw(name.bytes())).collect(Collectors.joining("/")));
    }

    /** A string with one character for each byte, so names need not be UTF-8. */
    public static String raw(byte[] bytes) {
        return new String(bytes, StandardCharsets.ISO_8859_1);
    }

    /** The bytes of a string that {@link #raw(byte[])} has made. */
    public static byte[] bytes(String raw) {
        return raw.getBytes(StandardCharsets.ISO_8859_1);
    }

    /** Raw bytes as text, for messages. */
    public static String shown(String raw) {
        return new String(bytes(raw), StandardCharsets.UTF_8);
    }

    /** One word of printable ASCII. Other bytes become {@code \xHH}. */
    public static String escape(String raw) {
        var word = new StringBuilder();
        for (int i = 0; i < raw.length(); i++) {
            char c = raw.charAt(i);
            word.append(
                    c > ' ' && c < 0x7f && c != '\\'
                            ? String.valueOf(c)
                            : "\\x" + HexFormat.of().toHexDigits((byte) c));
        }
        return word.toString();
    }

    /**
     * The reverse of {@link #escape}. Throws an IllegalArgumentException at any other backslash.
     */
    public static String unescape(String word) {
        var raw = new StringBuilder();
        int at = 0;
        while (at < word.length()) {
            if (word.charAt(at) != '\\') {
                raw.append(word.charAt(at++));
            } else if (word.startsWith("x", at + 1) && at + 4 <= word.length()) {
                raw.append((char) HexFormat.fromHexDigits(word, at + 2, at + 4));
                at += 4;
            } else {
                throw new IllegalArgumentException("a backslash must begin \\xHH");
            }
        }
        return raw.toString();
    }

    public boolean isTop() {
        return raw.isEmpty();
    }

    public EntryPath parent() {
        return new EntryPath(raw.substring(0, Math.max(0, raw.lastIndexOf('/'))));
    }

    public Name name() {
        return Name.of(bytes(raw.substring(raw.lastIndexOf('/') + 1)));
    }

    public EntryPath child(Name name) {
        return new EntryPath((isTop() ? "" : raw + "/") + raw(name.bytes()));
    }

    /** Returns this path as text, appended to the path of the top of its tree. */
    public String below(String top) {
        return isTop() ? top : (top.endsWith("/") ? top : top + "/") + this;
    }

    /**
     * Returns all prefixes of this path, from its first component to the path itself. The list is
     * empty for the top.
     */
    public List<EntryPath> steps() {
        var steps = new ArrayList<EntryPath>();
        for (EntryPath at = this; !at.isTop(); at = at.parent()) {
            steps.add(at);
        }
        return steps.reversed();
    }

    @Override
    public int compareTo(EntryPath other) {
        return raw.replace('/', '\0').compareTo(other.raw.replace('/', '\0'));
    }

    @Override
    public String toString() {
        return isTop() ? "." : shown(raw);
    }
}
