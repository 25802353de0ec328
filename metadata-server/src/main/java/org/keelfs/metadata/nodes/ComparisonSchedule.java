package org.keelfs.metadata.nodes;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.keelfs.metadata.nodes.MissedChunks.MissReason;
import org.keelfs.metadata.nodes.NodeTable.Comparison;
import org.keelfs.metadata.nodes.NodeTable.Node;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;

/**
 * Decides when the replicas of a storage node are compared with the other replicas, because the
 * node may have missed writes. A node that was away gets a comparison of all its replicas, and so
 * does every node once a day. A single missed write causes only a comparison of its chunk. The
 * state is kept with each node in the {@link NodeTable}. Confined to the service's executor.
 */
public final class ComparisonSchedule {
    private final NodeTable table;

    ComparisonSchedule(NodeTable table) {
        this.table = table;
    }

    /**
     * Living nodes that may have missed writes, so that their replicas have to be compared with the
     * others: those that were away, and each one once a day. Nodes share many chunks, so the server
     * waits a moment for other nodes that have just come back.
     */
    public Set<NodeId> toCompare(long nowNs) {
        Set<NodeId> due = new LinkedHashSet<>();
        boolean moreSoon = false;
        boolean overdue = false;
        for (Node node : table.all()) {
            long lateNs = nowNs - node.next.atNs();
            if (table.answers(node.row().id(), nowNs)) {
                moreSoon |= lateNs < 0 && lateNs >= -NodeTable.SETTLE_NS;
                overdue |= lateNs >= NodeTable.SETTLE_NS;
                if (lateNs >= 0) {
                    due.add(node.row().id());
                }
            }
        }
        if (due.size() > NodeTable.COMPARED_TOGETHER && due.stream().anyMatch(this::wasAway)) {
            due.removeIf(id -> !wasAway(id));
        }
        return moreSoon && !overdue ? Set.of() : due;
    }

    /** Whether any replica of the node may have missed writes. */
    public boolean wasAway(NodeId id) {
        return table.node(id) instanceof Node node && node.next.wasAway();
    }

    /** The nodes that were away, and whose comparison has become due between these times. */
    public List<NodeId> returnedSince(long sinceNs, long nowNs) {
        return table.all().stream()
                .filter(
                        node ->
                                node.next.wasAway()
                                        && node.next.atNs() - sinceNs > 0
                                        && nowNs - node.next.atNs() >= 0)
                .map(node -> node.row().id())
                .filter(id -> table.answers(id, nowNs))
                .toList();
    }

    /**
     * Sets whether the chunks of a dead mount are still being listed. Until that is done, any node
     * may be out of date.
     */
    void setListing(boolean isListing) {
        table.all().forEach(node -> node.missed.setIncomplete(isListing));
    }

    /** Whether a list of missed chunks that is being compared could soon overflow. */
    boolean hasLongList(long nowNs) {
        return table.all().stream()
                .anyMatch(
                        node ->
                                !node.next.wasAway()
                                        && table.answers(node.row().id(), nowNs)
                                        && node.missed.isLong(nowNs));
    }

    /** Records a finished comparison of these nodes' replicas, which began at the given time. */
    public void onCompared(Set<NodeId> compared, long beganNs) {
        for (Node node : table.all()) {
            if (compared.contains(node.row().id())) {
                node.missed.onCompared(_ -> true, beganNs);
            }
            // The node may have been away again during the comparison.
            if (compared.contains(node.row().id()) && beganNs - node.next.atNs() >= 0) {
                node.next = new Comparison(beganNs + NodeTable.COMPARE_NS, false);
                node.comparedNs = beganNs;
            }
        }
    }

    /** A mount reports a write that a node has not acknowledged. Chunk 0 stands for many. */
    public void onMissed(NodeId id, ChunkId chunk, long nowNs) {
        compareLater(id, chunk, nowNs, MissReason.UNACKNOWLEDGED);
    }

    /**
     * Schedules a comparison after a mount reports a write that the node refused because of its
     * epoch.
     */
    public void onEpochMissed(NodeId id, ChunkId chunk, long nowNs) {
        compareLater(id, chunk, nowNs, MissReason.EPOCH_CHANGED);
    }

    /** Schedules another comparison of a replica that did not respond, or is still out of date. */
    public void onUnrepaired(NodeId id, ChunkId chunk, long nowNs) {
        compareLater(id, chunk, nowNs, MissReason.UNREPAIRED);
    }

    private void compareLater(NodeId id, ChunkId chunk, long nowNs, MissReason reason) {
        Node node = table.node(id);
        long atNs = reason == MissReason.UNREPAIRED ? nowNs + NodeTable.RETRY_NS : nowNs;
        if (node == null || (chunk.value() != 0 && node.missed.add(chunk, nowNs, atNs, reason))) {
            return;
        }
        // A comparison that begins later covers this chunk. One that has begun may have passed it.
        if (!node.next.wasAway() || nowNs - node.next.atNs() > 0) {
            node.next = new Comparison(atNs, true);
        }
    }

    /**
     * Single chunks to compare now. Those of a node that was away wait for its comparison, unless
     * that has several batches.
     */
    public Set<ChunkId> chunksToCompare(long nowNs) {
        boolean isLong =
                table.all().stream()
                                .filter(
                                        node ->
                                                node.next.wasAway()
                                                        && table.answers(node.row().id(), nowNs))
                                .count()
                        > NodeTable.COMPARED_TOGETHER;
        return table.all().stream()
                .filter(
                        node ->
                                !node.missed.isEmpty()
                                        && (isLong || !node.next.wasAway())
                                        && table.answers(node.row().id(), nowNs))
                .flatMap(node -> node.missed.due(nowNs))
                .limit(NodeTable.MISSED_CHUNKS_MAX)
                .collect(Collectors.toUnmodifiableSet());
    }

    /** Records a finished comparison of these chunks' replicas, which began at the given time. */
    public void onChunksCompared(Set<ChunkId> compared, long beganNs) {
        table.all().forEach(node -> node.missed.onCompared(compared::contains, beganNs));
    }

    /** Records a finished comparison of all chunks' replicas, which began at the given time. */
    public void onAllChunksCompared(long beganNs) {
        table.all().forEach(node -> node.missed.onCompared(_ -> true, beganNs));
    }

    /**
     * Like {@link Node#mayBeStale}, but ignores the routine comparisons that follow a change of
     * epoch. Those are included only when they are overdue and are not waiting for the repair of
     * another node.
     */
    public boolean isCatchingUp(Node node, long nowNs) {
        return node.hasFailed()
                || (node.missed.isOverdue(nowNs)
                        && table.all().stream()
                                .noneMatch(
                                        other ->
                                                table.answers(other.row().id(), nowNs)
                                                        && other.hasFailed()));
    }
}
