package org.keelfs.namespace;

import org.jspecify.annotations.Nullable;
import org.keelfs.base.InvariantViolation;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.InodeId;
import org.keelfs.schema.ChunkMapEntry;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Counter;
import org.keelfs.schema.GarbageRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.NamespaceTables;
import org.keelfs.schema.PackedChunkRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.VolumeRow;

/**
 * Maintains the chunk maps of files, and the reference counts of chunks. Clones and snapshots share
 * chunks, so a chunk is removed only when its last reference is dropped.
 */
public final class Chunks {
    private Chunks() {}

    public static int chunkBytes(NamespaceTables tables, InodeRow inode) {
        VolumeRow volume = tables.volume(inode.volume());
        if (volume == null) {
            throw new InvariantViolation(inode.id() + " is in a volume that does not exist");
        }
        return volume.chunkBytes();
    }

    /**
     * Inserts a new chunk at its position in the file. An unfinished removal may have left another
     * chunk there.
     */
    public static void add(NamespaceTables tables, ChunkRow chunk) {
        fill(tables, chunk.inode(), chunk.index(), chunk.id());
        tables.putChunk(chunk);
        tables.addTo(Counter.LIVE_CHUNKS, 1);
        if (chunk.pack() != 0) {
            Packs.retain(tables, chunk.pack());
        }
    }

    /** Inserts a new erasure-coded (packed) chunk at its position in the file. */
    public static void add(NamespaceTables tables, PackedChunkRow packed) {
        Packs.add(tables, packed);
        fill(tables, packed.inode(), packed.index(), packed.id());
    }

    /** Replaces a packed chunk with a new chunk that overlays the same pack. */
    public static void addOver(NamespaceTables tables, PackedChunkRow packed, ChunkRow chunk) {
        add(tables, chunk);
        release(tables, packed.id());
    }

    private static void fill(NamespaceTables tables, InodeId inode, long index, ChunkId id) {
        ChunkMapEntry left = tables.mapEntryAt(inode, index);
        if (left != null && tables.chunkAt(inode, index) == null) {
            dropMapEntry(tables, inode, left);
        }
        tables.putChunkAt(inode, index, id);
    }

    /** Adds a reference for a clone. */
    static void retain(NamespaceTables tables, ChunkId id) {
        ChunkRow found = tables.chunk(id);
        if (found == null && tables.packs().packed(id) instanceof PackedChunkRow packed) {
            tables.packs().putPacked(packed.withReferences(packed.references() + 1));
        } else {
            tables.putChunk((found == null ? chunkOrThrow(tables, id) : found).frozen());
        }
    }

    /** Adds the reference of a snapshot, just before the live file drops its own. */
    public static void retainSaved(NamespaceTables tables, ChunkId id) {
        if (tables.chunk(id) instanceof ChunkRow row) {
            tables.putChunk(row.withReferences(row.references() + 1));
        } else {
            retain(tables, id);
        }
    }

    static void dropMapEntry(NamespaceTables tables, InodeId inode, ChunkMapEntry position) {
        tables.deleteChunkAt(inode, position.index());
        release(tables, position.chunk());
    }

    /**
     * Drops one reference. The last one removes the chunk, and its reference to the chunk that it
     * copies.
     */
    public static void release(NamespaceTables tables, ChunkId id) {
        ChunkRow found = tables.chunk(id);
        if (found == null && tables.packs().packed(id) instanceof PackedChunkRow packed) {
            Packs.release(tables, packed);
            return;
        }
        ChunkRow chunk = found == null ? chunkOrThrow(tables, id) : found;
        if (chunk.references() > 1) {
            tables.putChunk(chunk.withReferences(chunk.references() - 1));
        } else {
            remove(tables, chunk);
        }
    }

    /** Deletes the row, and queues the chunk's replicas for garbage collection. */
    static void remove(NamespaceTables tables, ChunkRow chunk) {
        if (chunk.pack() != 0) {
            Packs.release(tables, chunk.pack());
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

    /**
     * Releases the origin of a copy that is now OPEN (sealed at a majority) or deleted, and so no
     * longer needs it.
     */
    public static void releaseOrigin(NamespaceTables tables, ChunkId origin) {
        ChunkRow row = chunkOrThrow(tables, origin);
        tables.putChunk(row.withCopies(row.copies() - 1));
        release(tables, origin);
    }

    /** Returns the row of a chunk that must exist. */
    public static ChunkRow chunkOrThrow(NamespaceTables tables, ChunkId id) {
        ChunkRow chunk = tables.chunk(id);
        if (chunk == null) {
            throw new InvariantViolation("a chunk map holds " + id + ", which does not exist");
        }
        return chunk;
    }

    /**
     * Returns the file that the chunk was created for. This is the file in a snapshot if only that
     * version still has the chunk at its position, and otherwise the live file. Returns null if
     * both are gone.
     */
    public static @Nullable InodeRow fileOf(Tables tables, ChunkRow chunk) {
        InodeId old =
                chunk.id().equals(tables.chunkAt(chunk.inode(), chunk.index()))
                        ? null
                        : tables.snapshots()
                                .holderOf(
                                        new ChunkPosition(chunk.inode(), chunk.index()),
                                        chunk.id());
        return tables.inode(old == null ? chunk.inode() : old);
    }
}
