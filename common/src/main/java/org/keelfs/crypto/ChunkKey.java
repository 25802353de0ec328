package org.keelfs.crypto;

import java.nio.ByteBuffer;
import java.security.SecureRandom;
import java.util.Map;
import javax.crypto.SecretKey;
import org.keelfs.base.BoundedMap;

/**
 * The data key of one chunk, 32 bytes. Sectors are encrypted under keys that are derived from it,
 * one for the epoch of each timestamp. Thread-safe.
 */
public final class ChunkKey {
    static final int BYTES = 32;

    /**
     * Derived keys to keep. A chunk is read with few epochs at a time, and deriving a key takes
     * some microseconds.
     */
    private static final int DERIVED_MAX = 8;

    private static final byte[] LABEL = Labels.of("keelfs sector");
    private static final SecureRandom RANDOM = new SecureRandom();

    private final byte[] bytes;

    /** By epoch, the oldest first. */
    private final Map<Long, SecretKey> derived = BoundedMap.fifo(DERIVED_MAX);

    ChunkKey(byte[] bytes) {
        this.bytes = bytes;
    }

    /** Draws a new key. */
    public static ChunkKey random() {
        byte[] bytes = new byte[BYTES];
        RANDOM.nextBytes(bytes);
        return new ChunkKey(bytes);
    }

    byte[] bytes() {
        return bytes;
    }

    /** HKDF-SHA256(chunk key, epoch). */
    synchronized SecretKey forEpoch(long epoch) {
        return derived.computeIfAbsent(epoch, this::derive);
    }

    private SecretKey derive(long epoch) {
        byte[] info =
                ByteBuffer.allocate(LABEL.length + Long.BYTES).put(LABEL).putLong(epoch).array();
        return AesGcm.key(Hkdf.derive(new byte[0], bytes, info));
    }
}
