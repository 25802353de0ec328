package org.keelfs.client.data;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import org.keelfs.client.quorum.OpenChunk;
import org.keelfs.crypto.ChunkKey;
import org.keelfs.crypto.MasterKey;
import org.keelfs.model.ChunkId;

/** Makes the keys of new chunks, and keeps the decrypted keys of chunks in use. Thread-safe. */
final class ChunkKeys {
    /** As many as a mount has open chunks. About 400 bytes each. */
    private static final int KEYS_MAX = 16_384;

    private final MasterKey master;
    private final Cache<ChunkId, ChunkKey> keys =
            Caffeine.newBuilder().maximumSize(KEYS_MAX).executor(Runnable::run).build();

    ChunkKeys(MasterKey master) {
        this.master = master;
    }

    /** A random key, encrypted for the metadata server. */
    byte[] newWrapped() {
        return master.wrap(ChunkKey.random());
    }

    /** The key of a chunk. EIO when it belongs to another volume. */
    ChunkKey of(OpenChunk chunk) {
        return keys.get(chunk.id(), _ -> master.unwrap(chunk.wrappedKey()));
    }
}
