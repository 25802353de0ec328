package org.keelfs.client.data;

import java.nio.ByteBuffer;
import java.util.Map;
import java.util.function.Supplier;
import org.keelfs.base.BoundedMap;
import org.keelfs.client.quorum.OpenChunk;
import org.keelfs.crypto.ChunkKey;
import org.keelfs.crypto.MasterKey;

/**
 * Makes the keys of new chunks, and keeps the decrypted keys of the last used chunks. Thread-safe.
 */
public final class ChunkKeys {
    /** About 400 bytes each. A missing key costs some microseconds. */
    private static final int KEYS_MAX = 2 * Flusher.SENDING_FILES_MAX;

    private final MasterKey master;

    /** By their wrapped bytes. The least recently used key comes first. Guarded by this. */
    private final Map<ByteBuffer, ChunkKey> keys = BoundedMap.lru(KEYS_MAX);

    public ChunkKeys(MasterKey master) {
        this.master = master;
    }

    /** A random key, encrypted for the metadata server. */
    public byte[] newWrapped() {
        ChunkKey key = ChunkKey.random();
        byte[] wrapped = master.wrap(key);
        var _ = remembered(wrapped, () -> key);
        return wrapped;
    }

    /** The key of a chunk. EIO when it belongs to another volume. */
    public ChunkKey of(OpenChunk chunk) {
        return remembered(chunk.wrappedKey(), () -> master.unwrap(chunk.wrappedKey()));
    }

    private synchronized ChunkKey remembered(byte[] wrapped, Supplier<ChunkKey> missing) {
        return keys.computeIfAbsent(ByteBuffer.wrap(wrapped), _ -> missing.get());
    }
}
