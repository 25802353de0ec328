package org.keelfs.metadata.gc;

import java.util.ArrayList;
import java.util.List;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.schema.GarbageRow;
import org.keelfs.schema.Tables;

/**
 * Records that a node has durably deleted these chunks, or is removed or lost. A chunk's garbage
 * row is deleted when its last node is accounted for.
 */
public record DroppedTransaction(NodeId node, List<ChunkId> chunks)
        implements Transaction<Integer> {
    /** Returns the number of deleted rows. */
    @Override
    public Integer apply(Tables tables) {
        int ended = 0;
        for (ChunkId chunk : chunks) {
            GarbageRow row = tables.garbage(chunk);
            if (row == null || !row.replicas().contains(node)) {
                continue;
            }
            List<NodeId> left = new ArrayList<>(row.replicas().nodes());
            left.remove(node);
            if (left.isEmpty()) {
                tables.deleteGarbage(chunk);
                ended++;
            } else {
                tables.putGarbage(row.withReplicas(new ReplicaSet(left)));
            }
        }
        return ended;
    }
}
