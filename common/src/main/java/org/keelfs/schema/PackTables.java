package org.keelfs.schema;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.ChunkId;

/**
 * The tables of erasure-coded chunks (packs) and of the packed chunks that refer to them. The
 * indexes and totals are updated automatically when a pack row changes.
 */
public interface PackTables {
    @Nullable PackRow pack(long id);

    /** Packs with an id greater than this, at most {@code limit}. */
    List<PackRow> packsAfter(long id, int limit);

    /** The pack that has this fragment, or null. */
    @Nullable PackRow packOf(ChunkId fragment);

    /** The latest pack of the volume with this fingerprint, or null. */
    @Nullable PackRow withFingerprint(int volume, byte[] fingerprint);

    void putPack(PackRow row);

    void deletePack(long id);

    PackTotals totals();

    /** Adds a difference to the sums, for a repair. */
    void correctTotals(PackTotals difference);

    @Nullable PackedChunkRow packed(ChunkId id);

    /** Packed chunks with an id greater than this, at most {@code limit}. */
    List<PackedChunkRow> packedAfter(long id, int limit);

    void putPacked(PackedChunkRow row);

    void deletePacked(ChunkId id);
}
