package org.keelfs.metadata.nodes;

import java.util.List;
import org.keelfs.model.DiskClass;
import org.keelfs.model.NodeId;
import org.keelfs.register.NonVoting;
import org.keelfs.schema.NodeRow;

/** Rows of storage nodes for tests. */
public final class NodeRows {
    private NodeRows() {}

    /** A node that has registered once, and serves. */
    public static NodeRow of(int number, String name) {
        return of(number, name, NonVoting.NONE);
    }

    /** The same for a store that has lost some votes. */
    static NodeRow of(int number, String name, NonVoting nonVoting) {
        return new NodeRow(
                new NodeId(number),
                new byte[16],
                name,
                "h",
                number,
                "r",
                false,
                1,
                1,
                0,
                nonVoting,
                List.of(),
                false,
                "",
                0,
                0,
                NodeRow.Comparison.NONE,
                DiskClass.NONE);
    }
}
