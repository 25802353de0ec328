package org.keelfs.metadata.fsck;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.keelfs.model.NodeId;
import org.keelfs.namespace.RowRepair;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.NodeSet;
import org.keelfs.schema.NodeSetEntry;
import org.keelfs.schema.NodeSetTables;

/** The check finds and repairs mistakes in the index and the counters by node set. */
class NodeSetCheckTest {
    private final PackedTables files = new PackedTables();
    private final NodeSetTables index = files.tables.nodeSets();

    private void assertRepairs(Finding.Kind... kinds) {
        List<Finding> found = files.check();
        assertEquals(List.of(kinds), found.stream().map(Finding::kind).toList());
        found.forEach(
                each -> assertTrue(Objects.requireNonNull(each.repair()).apply(files.tables)));
        assertEquals(List.of(), files.check());
    }

    @Test
    void aMissingEntryDoesNotHideAWrongOne() {
        NodeSetEntry entry = NodeSetEntry.of(files.chunk(files.a));
        index.correctEntry(entry, false);
        index.correctEntry(new NodeSetEntry(entry.nodeSet(), entry.since() + 1, entry.id()), true);
        assertRepairs(Finding.Kind.INDEX, Finding.Kind.INDEX);
    }

    @Test
    void countersAreRepairedWhetherTheyExistOrNot() {
        index.correctCount(NodeSet.of(files.chunk(files.a)), -2);
        index.correctCount(new NodeSet(0, List.of(new NodeId(7))), 5);
        assertRepairs(Finding.Kind.COUNTER, Finding.Kind.COUNTER);
    }

    @Test
    void packsAreCheckedToo() {
        files.pack(files.a, 100);
        assertRepairs();
        NodeSetEntry entry = NodeSetEntry.of(PackedTables.pack(100));
        index.correctEntry(entry, false);
        index.correctCount(entry.nodeSet(), 1);
        assertRepairs(Finding.Kind.INDEX, Finding.Kind.COUNTER);
    }

    @Test
    void theRepairOfAnEntryFollowsALaterChangeOfTheRow() {
        ChunkRow row = files.chunk(files.a);
        index.correctEntry(NodeSetEntry.of(row), false);
        RowRepair repair = Objects.requireNonNull(files.check().getFirst().repair());
        files.tables.putChunk(row.withEpoch(99).withReplicas(row.replicas()));
        assertTrue(repair.apply(files.tables));
        assertRepairs();
    }
}
