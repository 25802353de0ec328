package org.keelfs.metadata.fsck;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.keelfs.namespace.Packs;
import org.keelfs.schema.PackRow;
import org.keelfs.schema.PackTables;
import org.keelfs.schema.PackTotals;

/** Each test damages the rows of a pack. /a is packed, and /b lies over the same pack. */
final class PackTableCheckTest {
    private static final long PACK = 100;

    private final PackedTables rows = new PackedTables();
    private final PackTables packs = rows.tables.packs();

    @BeforeEach
    void fill() {
        rows.pack(rows.a, PACK);
        rows.pack(rows.b, PACK);
        rows.overlay(rows.b);
        assertEquals(List.of(), rows.check());
    }

    private List<String> findings() {
        List<Finding> found = rows.check();
        var paths = new FindingPaths(rows.tables, found, _ -> {});
        return found.stream()
                .map(each -> each.kind().label() + " " + String.join(", ", paths.of(each)))
                .toList();
    }

    private void assertRepaired(String finding) {
        assertEquals(List.of(finding), findings());
        assertTrue(Objects.requireNonNull(rows.check().getFirst().repair()).apply(rows.tables));
        assertEquals(List.of(), rows.check());
    }

    @Test
    void theReferencesOfAPackedChunkAreRepaired() {
        packs.putPacked(Objects.requireNonNull(packs.packed(rows.id(rows.a))).withReferences(4));
        assertRepaired("references v:/a");
    }

    @Test
    void theReferencesOfAPackAreRepaired() {
        packs.putPack(Packs.packOrThrow(rows.tables, PACK).withReferences(1));
        assertRepaired("references v:/a, v:/b");
    }

    @Test
    void theSumsAreRepaired() {
        packs.correctTotals(new PackTotals(1, -2, 3, 4, 5, -6));
        assertRepaired("counter ");
    }

    @Test
    void theIndexOfTheFragmentsIsRepaired() {
        PackRow other = PackedTables.pack(200);
        packs.putPack(other.withFragments(PackedTables.pack(PACK).fragments()));
        packs.deletePack(other.id());
        assertRepaired("index v:/a, v:/b");
    }

    @Test
    void aPackWithoutARowIsFoundWithItsFiles() {
        packs.deletePack(PACK);
        assertEquals(List.of("missing-chunk v:/b", "missing-chunk v:/a"), findings());
    }

    @Test
    void aPackWithoutAChunkIsFound() {
        packs.putPack(PackedTables.pack(200).withReferences(1));
        assertEquals(List.of("unused-chunk "), findings());
    }
}
