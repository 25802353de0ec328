package org.keelfs.schema;

import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;

/**
 * A chunk that has no replicas, because all of its data is in an erasure-coded chunk (pack). It
 * keeps the id that it had as a {@link ChunkRow}, and never gets replicas again. A writer gets a
 * new chunk that overlays the same pack.
 *
 * @param references number of chunk map entries that refer to it
 * @param inode the file through which it was packed
 * @param index its position in that file
 */
public record PackedChunkRow(ChunkId id, long pack, int references, InodeId inode, long index) {
    public PackedChunkRow withReferences(int count) {
        return new PackedChunkRow(id, pack, count, inode, index);
    }
}
