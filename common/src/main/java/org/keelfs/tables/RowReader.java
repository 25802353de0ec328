package org.keelfs.tables;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/** Reads rows of {@link RowWriter}. */
final class RowReader {
    private final byte[] bytes;
    private int at;

    /** Refuses a row of another format. */
    RowReader(byte[] bytes, int formatVersion) {
        this.bytes = bytes;
        int version = one();
        if (version != formatVersion) {
            throw new IllegalStateException(
                    "a row of format " + version + ", this program knows " + formatVersion);
        }
    }

    /** False at the end of the row. A row may end before fields that are not set. */
    boolean hasMore() {
        return at < bytes.length;
    }

    int one() {
        return bytes[at++] & 0xFF;
    }

    boolean flag() {
        return one() != 0;
    }

    long number() {
        long value = 0;
        for (int shift = 0; ; shift += 7) {
            byte b = bytes[at++];
            value |= (b & 0x7FL) << shift;
            if (b >= 0) {
                return value;
            }
        }
    }

    int integer() {
        return (int) number();
    }

    long signed() {
        long value = number();
        return value >>> 1 ^ -(value & 1);
    }

    byte[] bytes() {
        int length = integer();
        at += length;
        return Arrays.copyOfRange(bytes, at - length, at);
    }

    String text() {
        return new String(bytes(), StandardCharsets.UTF_8);
    }
}
