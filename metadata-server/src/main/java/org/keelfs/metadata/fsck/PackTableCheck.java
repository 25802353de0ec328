package org.keelfs.metadata.fsck;

import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import org.keelfs.base.Pages;
import org.keelfs.base.Plural;
import org.keelfs.metadata.fsck.Finding.Kind;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.RowRepair;
import org.keelfs.schema.NodeSetEntry;
import org.keelfs.schema.PackRow;
import org.keelfs.schema.PackTables;
import org.keelfs.schema.PackTotals;
import org.keelfs.schema.PackedChunkRow;

/**
 * The part of {@link TableCheck} for erasure-coded chunks (packs) and the packed chunks that refer
 * to them.
 */
final class PackTableCheck {
    private final PackTables tables;
    private final TableCheck.Steps steps;
    private final Consumer<Finding> out;
    private final Tally references = new Tally();

    PackTableCheck(PackTables tables, TableCheck.Steps steps, Consumer<Finding> out) {
        this.tables = tables;
        this.steps = steps;
        this.out = out;
    }

    /** Counts a chunk that is packed or overlays a pack. */
    void onReference(InodeId inode, ChunkId chunk, long pack) {
        references.add(pack);
        if (tables.pack(pack) == null) {
            String detail = "%s names pack %d, which does not exist".formatted(chunk, pack);
            out.accept(new Finding(Kind.MISSING_CHUNK, inode, chunk, detail, null));
        }
    }

    /**
     * Runs after {@link #onReference} of all chunks with replicas.
     *
     * @param positions of each chunk
     */
    void run(Tally positions, NodeSetCheck nodeSets) {
        for (List<PackedChunkRow> packed :
                Pages.of(0L, TableCheck.PAGE, tables::packedAfter, chunk -> chunk.id().value())) {
            packed.forEach(row -> check(row, positions.of(row.id().value())));
            steps.onRows(packed.size());
        }
        PackTotals counted = PackTotals.ZERO;
        for (List<PackRow> packs : Pages.of(0L, TableCheck.PAGE, tables::packsAfter, PackRow::id)) {
            for (PackRow pack : packs) {
                check(pack);
                nodeSets.onRow(NodeSetEntry.of(pack));
                counted = counted.plus(pack, 1);
            }
            steps.onRows(packs.size());
        }
        PackTotals stored = tables.totals();
        if (!stored.equals(counted)) {
            String detail = "%s should be %s".formatted(stored, counted);
            out.accept(
                    new Finding(
                            Kind.COUNTER,
                            null,
                            null,
                            detail,
                            new RowRepair.PackSums(counted.plus(stored, -1))));
        }
    }

    private void check(PackedChunkRow row, int found) {
        onReference(row.inode(), row.id(), row.pack());
        if (found != row.references()) {
            out.accept(
                    Finding.ofReferences(
                            row.inode(),
                            row.id(),
                            counted(row.id().toString(), row.references(), found),
                            found == 0
                                    ? null
                                    : new RowRepair.PackedReferences(
                                            row.id(), row.references(), found)));
        }
    }

    private void check(PackRow pack) {
        var id = new ChunkId(pack.id());
        int found = references.of(pack.id());
        if (found != pack.references()) {
            out.accept(
                    Finding.ofReferences(
                            null,
                            id,
                            counted("pack " + pack.id(), pack.references(), found),
                            found == 0
                                    ? null
                                    : new RowRepair.PackReferences(
                                            pack.id(), pack.references(), found)));
        }
        if (!isIndexed(pack)) {
            String detail = "an index does not lead to pack " + pack.id();
            out.accept(
                    new Finding(
                            Kind.INDEX, null, id, detail, new RowRepair.PackIndexes(pack.id())));
        }
    }

    static String counted(String what, int stored, int found) {
        return "%s has %s and should have %d"
                .formatted(what, Plural.of(stored, "reference"), found);
    }

    /** A fingerprint may lead to an equal pack, or to none. */
    private boolean isIndexed(PackRow pack) {
        byte[] fingerprint = pack.form().fingerprint();
        PackRow equal = tables.withFingerprint(pack.volume(), fingerprint);
        return (equal == null || Arrays.equals(equal.form().fingerprint(), fingerprint))
                && pack.fragments().stream()
                        .allMatch(
                                each ->
                                        tables.packOf(each.id()) instanceof PackRow row
                                                && row.id() == pack.id());
    }
}
