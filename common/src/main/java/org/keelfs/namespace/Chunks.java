package org.keelfs.namespace;

import org.keelfs.base.InvariantViolation;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;

/** Chunk maps: fills and empties positions, and counts references. */
public final class Chunks {
    private Chunks() {}

    public static int chunkBytes(NamespaceTables tables, InodeRow inode) {
        VolumeRow volume = tables.volume(inode.volume());
        if (volume == null) {
            throw new InvariantViolation(inode.id() + " is in a volume that does not exist");
        }
        return volume.chunkBytes();
    }

    /** Puts a new chunk in its place. An unfinished removal may have left another chunk there. */
    public static void add(NamespaceTables tables, ChunkRow chunk) {
        ChunkMapEntry left = tables.mapEntryAt(chunk.inode(), chunk.index());
        if (left != null && tables.chunkAt(chunk.inode(), chunk.index()) == null) {
            dropMapEntry(tables, chunk.inode(), left);
        }
        tables.putChunk(chunk);
        tables.putChunkAt(chunk.inode(), chunk.index(), chunk.id());
        tables.addTo(Counter.LIVE_CHUNKS, 1);
    }

    static void dropMapEntry(NamespaceTables tables, InodeId inode, ChunkMapEntry position) {
        tables.deleteChunkAt(inode, position.index());
        release(tables, position.chunk());
    }

    /**
     * Drops one reference. The last one removes the chunk, and its reference to the chunk that it
     * copies.
     */
    static void release(NamespaceTables tables, ChunkId id) {
        ChunkRow chunk = chunkOrThrow(tables, id);
        if (chunk.references() > 1) {
            tables.putChunk(chunk.withReferences(chunk.references() - 1));
            return;
        }
        tables.deleteChunk(chunk.id());
        tables.putGarbage(
                GarbageRow.of(Evicted.couldReach(tables, chunk) ? chunk.withExposed() : chunk));
        tables.addTo(Counter.LIVE_CHUNKS, -1);
        ChunkId origin = chunk.origin();
        if (origin != null) {
            releaseOrigin(tables, origin);
        }
    }

    /** A copy is OPEN or deleted, so it no longer needs its origin. */
    static void releaseOrigin(NamespaceTables tables, ChunkId origin) {
        ChunkRow row = chunkOrThrow(tables, origin);
        tables.putChunk(row.withCopies(row.copies() - 1));
        release(tables, origin);
    }

    static ChunkRow chunkOrThrow(NamespaceTables tables, ChunkId id) {
        ChunkRow chunk = tables.chunk(id);
        if (chunk == null) {
            throw new InvariantViolation("a chunk map holds " + id + ", which does not exist");
        }
        return chunk;
    }
}
