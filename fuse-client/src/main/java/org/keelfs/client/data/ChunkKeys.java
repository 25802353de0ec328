package org.keelfs.client.data;

import java.nio.ByteBuffer;
import java.util.Map;
import java.util.function.Supplier;
import org.keelfs.base.BoundedMap;
import org.keelfs.client.quorum.OpenChunk;
import org.keelfs.crypto.ChunkKey;
import org.keelfs.crypto.MasterKey;
import org.keelfs.crypto.VolumeKeys;

/**
 * Generates the encryption keys of new chunks, and caches the decrypted keys of recently used
 * chunks. Thread-safe.
 */
public final class ChunkKeys {
    /** The size of the cache. A key takes about 400 bytes, and a miss costs a few microseconds. */
    private static final int KEYS_MAX = 2 * Flusher.SENDING_FILES_MAX;

    /**
     * A cache key. A new key generation has a different master key, so older entries are never
     * found again.
     */
    private record Wrapped(MasterKey master, ByteBuffer bytes) {}

    private final VolumeKeys volume;

    /** The least recently used key comes first. Guarded by this. */
    private final Map<Wrapped, ChunkKey> keys = BoundedMap.lru(KEYS_MAX);

    public ChunkKeys(VolumeKeys volume) {
        this.volume = volume;
    }

    /** The keys of the volume. */
    public VolumeKeys volume() {
        return volume;
    }

    /** A random key, encrypted for the metadata server. */
    public byte[] newWrapped() {
        MasterKey master = volume.master();
        ChunkKey key = master.newChunkKey();
        byte[] wrapped = master.wrap(key);
        var _ = remembered(master, wrapped, () -> key);
        return wrapped;
    }

    /**
     * Returns the key for decrypting a chunk. Throws EIO if the chunk belongs to another volume.
     */
    public ChunkKey forReads(OpenChunk chunk) {
        return of(volume.master(), chunk);
    }

    /**
     * Returns the key for encrypting a chunk. Throws EIO if the chunk belongs to another volume, or
     * while the newest key generation is missing.
     */
    public ChunkKey forWrites(OpenChunk chunk) {
        return of(volume.masterForWrites(), chunk);
    }

    private ChunkKey of(MasterKey master, OpenChunk chunk) {
        return remembered(master, chunk.wrappedKey(), () -> master.unwrap(chunk.wrappedKey()));
    }

    private synchronized ChunkKey remembered(
            MasterKey master, byte[] wrapped, Supplier<ChunkKey> missing) {
        return keys.computeIfAbsent(
                new Wrapped(master, ByteBuffer.wrap(wrapped)), _ -> missing.get());
    }
}
