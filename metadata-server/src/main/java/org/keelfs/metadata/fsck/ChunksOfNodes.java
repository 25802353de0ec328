package org.keelfs.metadata.fsck;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.LongSupplier;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.NodeSet;
import org.keelfs.schema.NodeSetWalk;
import org.keelfs.schema.Tables;

/**
 * Iterates, one page at a time, over the chunks that have a replica on given nodes. A chunk that
 * moves during the scan may be missed, but then has a newer replica set, so a second scan reads the
 * chunks with newer sets. Only a chunk that moves during both scans may have to wait for the next
 * comparison. Confined to one thread.
 */
final class ChunksOfNodes {
    private final MetadataLog log;
    private final Set<NodeId> nodes;
    private final Set<NodeId> done;
    private final long settledEpoch;
    private final LongSupplier lastEpoch;
    private NodeSetWalk walk = new NodeSetWalk(List.of());
    private long sinceMin;
    private int walksLeft = 2;

    /**
     * @param done nodes whose chunks were compared since that epoch; the first scan skips them
     * @param settledEpoch no move that is in flight commits in this epoch or an earlier one
     * @param lastEpoch the last epoch that the server has allocated
     */
    ChunksOfNodes(
            MetadataLog log,
            Set<NodeId> nodes,
            Set<NodeId> done,
            long settledEpoch,
            LongSupplier lastEpoch) {
        this.settledEpoch = settledEpoch;
        this.log = log;
        this.nodes = nodes;
        this.done = done;
        this.lastEpoch = lastEpoch;
    }

    /** Returns the next rows, or an empty list after the last one. */
    List<ChunkRow> next() {
        List<ChunkRow> rows = List.of();
        while (rows.isEmpty() && (!walk.isOver() || walksLeft > 0)) {
            if (walk.isOver()) {
                beginWalk();
            }
            rows =
                    log.readCommitted(
                            tables ->
                                    walk.next(tables.nodeSets(), ReplicaQuery.CHUNKS_MAX).stream()
                                            .map(id -> tables.chunk(new ChunkId(id)))
                                            .filter(Objects::nonNull)
                                            .toList());
        }
        return rows;
    }

    /**
     * A repair commits a new set too. The upper bound keeps the walk from following its own
     * repairs.
     */
    private void beginWalk() {
        long sinceMax = lastEpoch.getAsLong();
        walk = new NodeSetWalk(log.readCommitted(this::sets), sinceMin, sinceMax);
        sinceMin = settledEpoch + 1;
        walksLeft--;
    }

    private List<NodeSet> sets(Tables tables) {
        List<NodeSet> sets = new ArrayList<>();
        tables.nodeSets()
                .forEachCount(
                        each -> {
                            if (!each.nodeSet().isOfPacks()
                                    && !Collections.disjoint(each.nodeSet().nodes(), nodes)
                                    && (sinceMin > 0
                                            || Collections.disjoint(
                                                    each.nodeSet().nodes(), done))) {
                                sets.add(each.nodeSet());
                            }
                        });
        return sets;
    }
}
