package org.keelfs.metadata.restore;

import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeSet;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.schema.GarbageRow;
import org.keelfs.schema.NodeRow;
import org.keelfs.schema.PackRow;
import org.keelfs.schema.PackedChunkRow;
import org.keelfs.schema.Tables;
import org.keelfs.wire.proto.BackupProto.BackupHold;
import org.keelfs.wire.proto.BackupProto.BackupState;

/**
 * One step of a walk through the erasure-coded (packed) chunks that gives the remaining nodes new
 * tombstones. Only a tombstone leads a restore to a pack that is newer than its backup, and
 * tombstones are lost when their nodes leave the cluster.
 *
 * @param after the last chunk of the previous step, or 0
 * @param staying the result of {@link #staying} when the walk began
 * @param epoch an epoch that is not below that of any chunk
 */
record RenewTombstonesTransaction(long after, List<NodeId> staying, long epoch)
        implements Transaction<Long> {
    private static final int ROWS = 512;

    /** A majority of five replicas. */
    private static final int TOMBSTONES = 3;

    /** The nodes that are neither drained nor removed. */
    static List<NodeId> staying(Tables tables) {
        return tables.nodes().stream()
                .filter(node -> !node.draining() && !node.gone())
                .map(NodeRow::id)
                .toList();
    }

    /** Whether a hold exists, and the set of nodes has changed since the last walk. */
    static boolean isDue(BackupState state, List<NodeId> staying) {
        return state.getHoldsCount() > 0
                && !staying.isEmpty()
                && state.getRenewedFor() != hash(staying);
    }

    private static int hash(List<NodeId> staying) {
        return staying.stream().map(NodeId::value).toList().hashCode();
    }

    /** Returns {@code after} of the next step, or 0 at the end. */
    @Override
    public Long apply(Tables tables) {
        long oldest =
                Holds.state(tables).getHoldsList().stream()
                        .mapToLong(BackupHold::getId)
                        .min()
                        .orElse(Long.MAX_VALUE);
        List<PackedChunkRow> rows = tables.packs().packedAfter(after, ROWS);
        for (PackedChunkRow packed : rows) {
            // An older pack may have got this chunk by deduplication.
            if (tables.packs().pack(packed.pack()) instanceof PackRow pack
                    && (pack.epoch() > oldest || pack.references() > 1)) {
                renew(tables, packed.id());
            }
        }
        if (rows.size() == ROWS) {
            return rows.getLast().id().value();
        }
        boolean _ = Holds.change(tables, state -> state.setRenewedFor(hash(staying)));
        return 0L;
    }

    private void renew(Tables tables, ChunkId chunk) {
        Set<NodeId> nodes = new TreeSet<>();
        if (tables.garbage(chunk) instanceof GarbageRow waiting) {
            waiting.replicas().nodes().stream().filter(staying::contains).forEach(nodes::add);
        }
        // Rendezvous hashing: the next walk chooses mostly the same nodes.
        staying.stream()
                .filter(node -> !nodes.contains(node))
                .sorted(
                        Comparator.comparingLong(
                                node ->
                                        new SplittableRandom(chunk.value() << 20 ^ node.value())
                                                .nextLong()))
                .limit(Math.max(0, TOMBSTONES - nodes.size()))
                .toList()
                .forEach(nodes::add);
        tables.putGarbage(
                new GarbageRow(chunk, false, 0, epoch, new ReplicaSet(List.copyOf(nodes))));
    }
}
