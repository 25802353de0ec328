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
 * Makes the keys of new chunks, and keeps the decrypted keys of the last used chunks. Thread-safe.
 */
public final class ChunkKeys {
    /** About 400 bytes each. A missing key costs some microseconds. */
    private static final int KEYS_MAX = 2 * Flusher.SENDING_FILES_MAX;

    /** A new generation makes another master key, so the older entries are never found again. */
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

    /** The key to decrypt a chunk. EIO when it belongs to another volume. */
    public ChunkKey forReads(OpenChunk chunk) {
        return of(volume.master(), chunk);
    }

    /** The key to encrypt a chunk. Also EIO while the newest generation is missing. */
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
