package org.keelfs.metadata.namespace;

import org.jspecify.annotations.Nullable;
import org.keelfs.model.ChunkId;
import org.keelfs.namespace.Chunks;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.NamespaceTables;

/**
 * Records copy-on-write copies in the tables. A frozen chunk may be shared by several file
 * positions, so it is copied when one of them is written.
 */
public final class Copies {
    private Copies() {}

    /**
     * Puts a copy in the position of a frozen chunk. The copy takes over the reference of the
     * position. So the frozen chunk has no writer before the copy is OPEN.
     */
    public static void put(NamespaceTables tables, ChunkRow copy) {
        Chunks.add(tables, copy);
        ChunkId id = copy.origin();
        if (id != null) {
            ChunkRow origin = Chunks.chunkOrThrow(tables, id);
            tables.putChunk(origin.withCopies(origin.copies() + 1));
        }
    }

    /** The frozen chunk that a copy begins with, until the copy is recorded OPEN; else null. */
    public static @Nullable ChunkRow originOf(NamespaceTables tables, ChunkRow copy) {
        ChunkId origin = copy.origin();
        return origin == null ? null : tables.chunk(origin);
    }

    /**
     * Records that a chunk is OPEN in its epoch. If it is a copy, a majority of its replicas now
     * has the origin's data, so the copy's reference to the frozen chunk is released.
     */
    public static void opened(NamespaceTables tables, ChunkRow row) {
        ChunkId origin = row.origin();
        tables.putChunk(row.withOpened().withoutOrigin());
        if (origin != null) {
            Chunks.releaseOrigin(tables, origin);
        }
    }
}
