package org.keelfs.metadata.tables;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import org.keelfs.base.Invariant;

/**
 * Encodes the keys of the tables as bytes. Numbers are big endian, so that byte order equals the
 * sort order of the tables.
 *
 * <p>DESIGN, "Metadata tables", lists the key and the value of each table.
 */
final class Keys {
    static final byte PIN_BY_INODE = 1;
    static final byte PIN_BY_SESSION = 2;
    static final byte VOLUME = 1;
    static final byte NODE = 2;
    static final byte COUNTER = 3;
    static final byte REVOCATION = 4;
    static final byte START = 5;
    static final byte MISSING = 6;
    static final byte SECRET = 7;
    static final byte CERTIFICATE = 8;
    static final byte INVITATION = 9;
    static final byte BACKUP_KEY = 10;
    static final byte METRICS_KEY = 20;
    static final byte SENT_ALERTS = 21;
    static final byte SPACE = 22;
    static final byte REMOVED_VOLUME = 75;
    static final byte FORMER_VOLUME = 76;
    static final byte PERSON = 30;
    static final byte LOGIN = 31;
    static final byte GROUP = 32;
    static final byte ID = 33;
    static final byte HOST = 34;
    static final byte ROLE = 35;
    static final byte SLOT = 36;
    static final byte NEXT_ID = 37;
    static final byte LAST_CHANGE = 38;
    static final byte MEMBER = 60;

    /** Keys of these three kinds continue with volume:4 kind:1 id:8 (sizes in bytes). */
    static final byte USAGE = 65;

    static final byte QUOTA = 66;
    static final byte CARRY = 67;
    static final byte SESSIONS_MAX = 68;

    static final byte SNAPSHOT = 80;
    static final byte LAYERS = 81;
    static final byte BACKUPS = 82;
    static final byte SCHEDULE = 85;
    static final byte MIRROR = 86;
    static final byte MIRROR_POLICY = 87;

    private Keys() {}

    static byte[] of(long number) {
        byte[] key = new byte[8];
        put(key, 0, number);
        return key;
    }

    static byte[] of(long first, long second) {
        byte[] key = new byte[16];
        put(key, 0, first);
        put(key, 8, second);
        return key;
    }

    /** Key of MAP. The index is not negative. */
    static byte[] ofChunkAt(long inode, long index) {
        Invariant.check(index >= 0, "chunk index %s", index);
        return of(inode, index);
    }

    static byte[] of(long first, byte[] rest) {
        byte[] key = new byte[8 + rest.length];
        put(key, 0, first);
        System.arraycopy(rest, 0, key, 8, rest.length);
        return key;
    }

    static byte[] of(byte kind, long first) {
        byte[] key = new byte[9];
        key[0] = kind;
        put(key, 1, first);
        return key;
    }

    static byte[] of(byte kind, long first, long second) {
        byte[] key = new byte[17];
        key[0] = kind;
        put(key, 1, first);
        put(key, 9, second);
        return key;
    }

    static byte[] of(byte kind, int number) {
        byte[] key = new byte[5];
        key[0] = kind;
        putInt(key, 1, number);
        return key;
    }

    static byte[] of(byte kind, byte[] rest) {
        byte[] key = new byte[1 + rest.length];
        key[0] = kind;
        System.arraycopy(rest, 0, key, 1, rest.length);
        return key;
    }

    static byte[] counter(int ordinal) {
        return new byte[] {COUNTER, (byte) ordinal};
    }

    /** Key of a revocation by the name in the certificates, ASCII. */
    static byte[] ofRevocation(String name) {
        return of(REVOCATION, name.getBytes(StandardCharsets.US_ASCII));
    }

    static long longAt(byte[] key, int at) {
        long value = 0;
        for (int i = 0; i < 8; i++) {
            value = value << 8 | (key[at + i] & 0xFF);
        }
        return value;
    }

    static int intAt(byte[] key, int at) {
        int value = 0;
        for (int i = 0; i < 4; i++) {
            value = value << 8 | (key[at + i] & 0xFF);
        }
        return value;
    }

    static byte[] from(byte[] key, int at) {
        return Arrays.copyOfRange(key, at, key.length);
    }

    static boolean hasPrefix(byte[] key, byte[] prefix) {
        return key.length >= prefix.length
                && Arrays.equals(key, 0, prefix.length, prefix, 0, prefix.length);
    }

    private static void put(byte[] key, int at, long value) {
        for (int i = 0; i < 8; i++) {
            key[at + i] = (byte) (value >>> (56 - 8 * i));
        }
    }

    private static void putInt(byte[] key, int at, int value) {
        for (int i = 0; i < 4; i++) {
            key[at + i] = (byte) (value >>> (24 - 8 * i));
        }
    }
}
