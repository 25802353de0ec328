package org.keelfs.metadata.nodes;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.keelfs.model.NodeId;
import org.keelfs.schema.NodeRow;

final class NodeNamesTest {
    private static String names(NodeRow... rows) {
        return new NodeNames(List.of(rows)).of(List.of(new NodeId(1), new NodeId(2)));
    }

    @Test
    void onlyAnAmbiguousNameGetsItsNumber() {
        NodeRow first = NodeRows.of(1, "a");
        assertEquals("a, b", names(first, NodeRows.of(2, "b")));
        assertEquals("a (--id 1), a (--id 2)", names(first, NodeRows.of(2, "a")));
        assertEquals("a (--id 1), a", names(first.removed(), NodeRows.of(2, "a")));
        assertEquals("a, an unknown node (--id 2)", names(first));
    }
}
