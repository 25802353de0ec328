package org.keelfs.metadata.fsck;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.keelfs.metadata.layout.rules.ChunkChange;
import org.keelfs.model.ChunkId;
import org.keelfs.namespace.CloneCommand;
import org.keelfs.namespace.Packs;
import org.keelfs.schema.Tables;

/** Restored rows get the packs that the search has found. */
final class RepackedTest {
    private final PackedTables rows = new PackedTables();
    private final Tables tables = rows.tables;

    private void repack(ChunkId chunk, long pack, ChunkId... copies) {
        var _ =
                new ChunkChange.Repacked(chunk, PackedTables.pack(pack), List.of(copies))
                        .apply(tables);
        assertEquals(List.of(), rows.check());
    }

    @Test
    void aFreedPackComesBackForAnEqualChunkAndIsNoGarbage() {
        rows.pack(rows.a, 100);
        rows.overlay(rows.a);
        tables.putMissing(rows.id(rows.a), true);
        repack(rows.id(rows.a), 200);
        assertNull(tables.packs().pack(100));
        assertFalse(tables.isMissing(rows.id(rows.a)));

        repack(rows.id(rows.b), 100);
        assertEquals(List.of(), tables.garbageAfter(100, 9));
    }

    @Test
    void anUnfinishedCopyLosesItsOriginAndIsSearchedAgain() {
        ChunkId origin = rows.id(rows.a);
        rows.apply(new CloneCommand(rows.a, rows.b, 0, 0, 1, PackedTables.CHUNK_BYTES, 0, false));
        assertNotNull(new ChunkChange.Copy(rows.b, 0, origin, 40, 41, 1).apply(tables));
        repack(origin, 100, rows.id(rows.b));
        assertNull(rows.chunk(rows.b).origin());
        assertTrue(tables.isMissing(rows.id(rows.b)));
        assertEquals(100, Packs.at(tables, rows.a, 0));
    }
}
