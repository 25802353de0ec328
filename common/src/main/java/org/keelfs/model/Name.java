package org.keelfs.model;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/**
 * One component of a path: any bytes but NUL and slash, not characters. Compared bytewise,
 * unsigned. The operations check the length and the special names.
 */
public final class Name implements Comparable<Name> {
    /**
     * The name of the snapshot directory. It exists only in the root of a volume, and is hidden
     * from listings.
     */
    public static final Name SNAPSHOTS = of(".snapshots");

    /** NAME_MAX of limits.h. */
    public static final int BYTES_MAX = 255;

    /**
     * The limit in a private volume, where an encrypted name has up to 363 bytes, plus the prefix
     * "user." for an attribute.
     */
    public static final int ENCRYPTED_BYTES_MAX = 368;

    private final byte[] bytes;
    private final int hash;

    private Name(byte[] bytes) {
        this.bytes = bytes;
        this.hash = Arrays.hashCode(bytes);
    }

    /** Takes over the array. The caller must not change it afterwards. */
    public static Name of(byte[] bytes) {
        return new Name(bytes);
    }

    public static Name of(String text) {
        return new Name(text.getBytes(StandardCharsets.UTF_8));
    }

    /** The bytes. Do not change them. */
    public byte[] bytes() {
        return bytes;
    }

    public int length() {
        return bytes.length;
    }

    @Override
    public int compareTo(Name other) {
        return Arrays.compareUnsigned(bytes, other.bytes);
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Name name && Arrays.equals(bytes, name.bytes);
    }

    @Override
    public int hashCode() {
        return hash;
    }

    /** For messages. Bytes that are not UTF-8 become replacement characters. */
    @Override
    public String toString() {
        return new String(bytes, StandardCharsets.UTF_8);
    }
}
