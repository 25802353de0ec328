package org.keelfs.schema;

import org.keelfs.model.ChunkId;

/**
 * An entry in the index of chunks and erasure-coded chunks (packs) by node set.
 *
 * @param since {@link ChunkRow#membersSince}, so that the chunks for which a store has no vote
 *     (R12) are adjacent; 0 for a pack
 * @param id the id of the chunk or the pack
 */
public record NodeSetEntry(NodeSet nodeSet, long since, long id) {
    public static NodeSetEntry of(ChunkRow row) {
        return new NodeSetEntry(NodeSet.of(row), row.membersSince(), row.id().value());
    }

    public static NodeSetEntry of(PackRow row) {
        return new NodeSetEntry(NodeSet.of(row), 0, row.id());
    }

    /** Returns a key that sorts before all entries from this epoch on, because no id is 0. */
    public static NodeSetEntry before(NodeSet nodeSet, long since) {
        return new NodeSetEntry(nodeSet, since, 0);
    }

    /** Returns whether a chunk or pack row that matches this entry currently exists. */
    public boolean hasRow(Tables tables) {
        return nodeSet.isOfPacks()
                ? tables.packs().pack(id) instanceof PackRow pack && equals(of(pack))
                : tables.chunk(new ChunkId(id)) instanceof ChunkRow chunk && equals(of(chunk));
    }
}
