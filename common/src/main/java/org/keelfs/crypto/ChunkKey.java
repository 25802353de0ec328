package org.keelfs.crypto;

import java.nio.ByteBuffer;
import java.util.Map;
import javax.crypto.SecretKey;
import org.keelfs.base.BoundedMap;

/**
 * The data key of one chunk, 32 bytes. Sectors are encrypted under keys derived from it, one for
 * each combination of the epoch in a sector's timestamp and the volume's key generation.
 * Thread-safe.
 */
public final class ChunkKey {
    static final int BYTES = 32;

    /**
     * Derived keys to keep. A chunk is read with few epochs at a time, and deriving a key takes
     * some microseconds.
     */
    private static final int DERIVED_MAX = 8;

    private static final byte[] LABEL = Labels.of("keelfs sector");

    private record Purpose(long epoch, int generation) {}

    private final byte[] bytes;
    private final MasterKey master;

    /** The oldest first. */
    private final Map<Purpose, SecretKey> derived = BoundedMap.fifo(DERIVED_MAX);

    /**
     * The key generation of the last sector that was read. Its neighbours usually have the same
     * one.
     */
    private volatile int lastRead;

    ChunkKey(byte[] bytes, MasterKey master) {
        this.bytes = bytes;
        this.master = master;
        this.lastRead = master.generation();
    }

    byte[] bytes() {
        return bytes;
    }

    /** Returns the newest key generation, which writes use. */
    int newest() {
        return master.generation();
    }

    int lastRead() {
        return lastRead;
    }

    void onRead(int generation) {
        lastRead = generation;
    }

    /** HKDF-SHA256 of the chunk key and the epoch, with the generation's key as the salt. */
    synchronized SecretKey derived(long epoch, int generation) {
        return derived.computeIfAbsent(new Purpose(epoch, generation), this::derive);
    }

    private SecretKey derive(Purpose purpose) {
        byte[] info =
                ByteBuffer.allocate(LABEL.length + Long.BYTES)
                        .put(LABEL)
                        .putLong(purpose.epoch)
                        .array();
        return AesGcm.key(Hkdf.derive(master.salt(purpose.generation), bytes, info));
    }
}
