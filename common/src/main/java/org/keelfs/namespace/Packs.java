package org.keelfs.namespace;

import org.keelfs.base.InvariantViolation;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.NamespaceTables;
import org.keelfs.schema.PackRow;
import org.keelfs.schema.PackedChunkRow;

/**
 * Maintains the reference counts of packs, which hold a chunk's contents as erasure-coded
 * fragments, and of the chunks that are stored in them.
 */
public final class Packs {
    private Packs() {}

    /**
     * Returns the pack that stores, or is overlaid by, the chunk at this position, or 0 if there is
     * none.
     */
    public static long at(NamespaceTables tables, InodeId inode, long index) {
        ChunkId id = tables.chunkAt(inode, index);
        return id == null ? 0 : of(tables, id);
    }

    /** Returns the pack that stores, or is overlaid by, this chunk, or 0 if there is none. */
    public static long of(NamespaceTables tables, ChunkId id) {
        if (tables.chunk(id) instanceof ChunkRow row) {
            return row.pack();
        }
        return tables.packs().packed(id) instanceof PackedChunkRow packed ? packed.pack() : 0;
    }

    public static PackRow packOrThrow(NamespaceTables tables, long id) {
        PackRow pack = tables.packs().pack(id);
        if (pack == null) {
            throw new InvariantViolation("a chunk names pack " + id + ", which does not exist");
        }
        return pack;
    }

    /** Records a packed chunk, with a reference to its pack. */
    public static void add(NamespaceTables tables, PackedChunkRow packed) {
        retain(tables, packed.pack());
        tables.packs().putPacked(packed);
    }

    static void retain(NamespaceTables tables, long id) {
        PackRow pack = packOrThrow(tables, id);
        tables.packs().putPack(pack.withReferences(pack.references() + 1));
    }

    /** Drops one reference. Dropping the last one queues the fragments for garbage collection. */
    static void release(NamespaceTables tables, long id) {
        PackRow pack = packOrThrow(tables, id);
        if (pack.references() > 1) {
            tables.packs().putPack(pack.withReferences(pack.references() - 1));
            return;
        }
        tables.packs().deletePack(id);
        pack.fragments().forEach(fragment -> tables.putGarbage(fragment.garbage()));
    }

    static void release(NamespaceTables tables, PackedChunkRow packed) {
        if (packed.references() > 1) {
            tables.packs().putPacked(packed.withReferences(packed.references() - 1));
            return;
        }
        tables.packs().deletePacked(packed.id());
        release(tables, packed.pack());
    }

    /**
     * Turns a chunk into a packed one with the same id and references. Its replicas become garbage.
     */
    public static void replace(
            NamespaceTables tables, ChunkRow chunk, long pack, InodeId inode, long index) {
        // Add the reference to the new pack first, because it may be the pack that the chunk
        // overlays.
        add(tables, new PackedChunkRow(chunk.id(), pack, chunk.references(), inode, index));
        Chunks.remove(tables, chunk);
    }
}
