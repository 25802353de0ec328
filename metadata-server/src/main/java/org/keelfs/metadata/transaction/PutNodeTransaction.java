package org.keelfs.metadata.transaction;

import org.keelfs.metadata.log.Transaction;
import org.keelfs.schema.Counter;
import org.keelfs.schema.NodeRow;
import org.keelfs.schema.Tables;

/** Records the row of a storage node. */
public record PutNodeTransaction(NodeRow row) implements Transaction<NodeRow> {
    @Override
    public NodeRow apply(Tables tables) {
        tables.putNode(row);
        if (row.id().value() > tables.counter(Counter.NODE)) {
            tables.putCounter(Counter.NODE, row.id().value());
        }
        return row;
    }
}
