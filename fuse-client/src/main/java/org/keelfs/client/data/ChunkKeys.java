package org.keelfs.client.data;

import java.util.LinkedHashMap;
import org.keelfs.client.quorum.OpenChunk;
import org.keelfs.crypto.ChunkKey;
import org.keelfs.crypto.MasterKey;
import org.keelfs.model.ChunkId;

/** Makes the keys of new chunks, and keeps the decrypted keys of chunks in use. Thread-safe. */
final class ChunkKeys {
    /** As many as a mount has open chunks. About 400 bytes each. */
    private static final int KEYS_MAX = 16_384;

    private final MasterKey master;

    /** The least recently used key comes first. Guarded by this. */
    private final LinkedHashMap<ChunkId, ChunkKey> keys = new LinkedHashMap<>(16, 0.75f, true);

    ChunkKeys(MasterKey master) {
        this.master = master;
    }

    /** A random key, encrypted for the metadata server. */
    byte[] newWrapped() {
        return master.wrap(ChunkKey.random());
    }

    /** The key of a chunk. EIO when it belongs to another volume. */
    synchronized ChunkKey of(OpenChunk chunk) {
        ChunkKey key = keys.computeIfAbsent(chunk.id(), _ -> master.unwrap(chunk.wrappedKey()));
        if (keys.size() > KEYS_MAX) {
            keys.pollFirstEntry();
        }
        return key;
    }
}
