package org.keelfs.metadata.fsck;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import org.keelfs.model.ChunkId;
import org.keelfs.namespace.RowRepair;
import org.keelfs.schema.NodeSet;
import org.keelfs.schema.NodeSetEntry;
import org.keelfs.schema.Tables;

/** The part of {@link TableCheck} for the index and the counters by node set. */
final class NodeSetCheck {
    private final Tables tables;
    private final TableCheck.Steps steps;
    private final Consumer<Finding> out;
    private final Map<NodeSet, Long> rows = new LinkedHashMap<>();

    /** Number of index entries found through rows, minus the number of entries in the index. */
    private long balance;

    NodeSetCheck(Tables tables, TableCheck.Steps steps, Consumer<Finding> out) {
        this.tables = tables;
        this.steps = steps;
        this.out = out;
    }

    /** Counts a chunk or a pack, and looks for its entry. */
    void onRow(NodeSetEntry entry) {
        rows.merge(entry.nodeSet(), 1L, Long::sum);
        if (tables.nodeSets().contains(entry)) {
            balance++;
        } else {
            report(entry, " lacks ");
        }
    }

    /** Runs after {@link #onRow} of all chunks and packs. */
    void run() {
        tables.nodeSets()
                .forEachCount(
                        stored ->
                                compare(
                                        stored.nodeSet(),
                                        stored.count(),
                                        Objects.requireNonNullElse(
                                                rows.remove(stored.nodeSet()), 0L)));
        rows.forEach((nodeSet, counted) -> compare(nodeSet, 0, counted));
        tables.nodeSets()
                .forEachEntry(
                        _ -> {
                            steps.onRows(0);
                            balance--;
                        });
        if (balance != 0) {
            tables.nodeSets()
                    .forEachEntry(
                            entry -> {
                                steps.onRows(0);
                                if (!entry.hasRow(tables)) {
                                    report(entry, " has a wrong entry for ");
                                }
                            });
        }
    }

    private void compare(NodeSet nodeSet, long stored, long counted) {
        if (stored != counted) {
            String detail =
                    "the counter of %s is %d and should be %d".formatted(nodeSet, stored, counted);
            out.accept(
                    new Finding(
                            Finding.Kind.COUNTER,
                            null,
                            null,
                            detail,
                            new RowRepair.NodeSetSum(nodeSet, counted - stored)));
        }
    }

    private void report(NodeSetEntry entry, String how) {
        var id = new ChunkId(entry.id());
        out.accept(
                new Finding(
                        Finding.Kind.INDEX,
                        null,
                        id,
                        "the index of " + entry.nodeSet() + how + id,
                        new RowRepair.NodeSetIndex(entry)));
    }
}
