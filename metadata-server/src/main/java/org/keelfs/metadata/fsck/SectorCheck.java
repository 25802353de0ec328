package org.keelfs.metadata.fsck;

import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;
import org.keelfs.base.Futures;
import org.keelfs.metadata.nodes.NodeNames;
import org.keelfs.model.NodeId;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Counter;
import org.keelfs.wire.proto.InspectProto.ChunkFacts;

/**
 * Makes the nodes read all sectors of their replicas, for {@code fsck --deep}. Confined to the
 * check's thread.
 */
final class SectorCheck {
    /** Chunks between two steps of the progress. */
    private static final int PAGE = 32;

    private final Fsck.Parts parts;
    private final TableCheck.Steps steps;
    private final NodeNames names;
    private final FragmentQuery query;
    private final ContentCheck contents;
    private final Set<NodeId> unresponsive = new TreeSet<>();

    SectorCheck(Fsck.Parts parts, TableCheck.Steps steps, NodeNames names, ReplicaRepair repair) {
        this.parts = parts;
        this.steps = steps;
        this.names = names;
        this.query = new FragmentQuery(parts, steps, unresponsive);
        this.contents = new ContentCheck(parts, query, repair, names);
    }

    /**
     * Reads everything. Damaged sectors are repaired at once, as after any scrub.
     *
     * @param repaired gets the replicas that are good again
     * @param left gets the other damaged ones, unless the healer knows their sectors as lost
     */
    void run(Consumer<Finding> repaired, Consumer<Finding> left) throws InterruptedException {
        // Stop at the currently newest chunk, because new chunks may be created faster than they
        // are read.
        long newest = parts.log().readCommitted(tables -> tables.counter(Counter.CHUNK));
        for (List<ChunkRow> rows = rowsAfter(0);
                !rows.isEmpty() && rows.getFirst().id().value() <= newest;
                rows = rowsAfter(rows.getLast().id().value())) {
            var facts =
                    query.inspect(
                            rows.stream().flatMap(row -> replicas(row).stream()).toList(),
                            FragmentQuery.Depth.SECTORS);
            for (ChunkRow row : rows) {
                boolean wasDamaged = false;
                for (FragmentQuery.Held replica : replicas(row)) {
                    if (facts.getOrDefault(replica, ChunkFacts.getDefaultInstance()).getDamaged()) {
                        repair(row, replica.node(), repaired, left);
                        wasDamaged = true;
                    }
                }
                var versions =
                        wasDamaged ? contents.read(row) : ContentCheck.Versions.of(row, facts);
                if (versions.differ()) {
                    contents.onDifference(row, versions, repaired, left);
                } else if (!versions.areComplete(row)) {
                    steps.onUnchecked(row.id());
                }
            }
            steps.onRows(rows.size());
        }
        if (!unresponsive.isEmpty()) {
            left.accept(
                    new Finding(
                            Finding.Kind.UNDER_REPLICATED,
                            null,
                            null,
                            "the replicas of " + names.of(unresponsive) + " could not be read",
                            null));
        }
    }

    private List<ChunkRow> rowsAfter(long chunk) {
        return parts.log().readCommitted(tables -> tables.chunksAfter(chunk, PAGE));
    }

    static List<FragmentQuery.Held> replicas(ChunkRow row) {
        return row.replicas().nodes().stream()
                .map(node -> new FragmentQuery.Held(node, row.id()))
                .toList();
    }

    private void repair(
            ChunkRow row, NodeId node, Consumer<Finding> repaired, Consumer<Finding> left) {
        String detail = row.id() + ": " + names.of(node) + " has damaged sectors";
        try {
            long lost =
                    CheckWaits.await(
                            CompletableFuture.completedFuture(row)
                                    .thenComposeAsync(
                                            _ -> parts.healer().repairSectorsNow(node, row),
                                            parts.executor()));
            if (lost == 0) {
                repaired.accept(finding(row, detail));
            }
        } catch (CompletionException e) {
            left.accept(finding(row, detail + "; not repaired: " + Futures.cause(e).getMessage()));
        }
    }

    private static Finding finding(ChunkRow row, String detail) {
        return new Finding(Finding.Kind.UNDER_REPLICATED, row.inode(), row.id(), detail, null);
    }
}
