package org.keelfs.metadata.nodes;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.keelfs.base.Clock;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.placement.MoveChooser;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.namespace.ChunkRow;

/**
 * Counts, again and again, how many chunks have their replicas on which nodes, a few rows at a
 * time. The result is combined with the live nodes when a caller asks. Confined to the service's
 * executor.
 */
public final class ReplicaCensus {
    /** Rows of one step: a millisecond of reading. */
    private static final int STEP_ROWS = 1_024;

    /** Steps of one tick while a caller waits for the result. */
    private static final int HURRIED_STEPS = 16;

    /** Pause between two counts. */
    private static final long PAUSE_NS = 5_000_000_000L;

    /**
     * The nodes that have the replicas of some chunks.
     *
     * @param whole nodes that did not lose their replica
     * @param nonVoting the other nodes. Their replicas may be all that is left
     * @param size of the replica set
     */
    private record WholeReplicas(List<NodeId> whole, List<NodeId> nonVoting, int size) {
        boolean has(NodeId node) {
            return whole.contains(node) || nonVoting.contains(node);
        }

        int left(Predicate<NodeId> usable) {
            return (int) whole.stream().filter(usable).count();
        }
    }

    /**
     * The chunks that the cluster would lose without a node.
     *
     * @param held chunks that have a replica there
     * @param withoutMajority of these, the chunks that could not be used any more
     * @param lost of those, the chunks without any replica
     */
    public record Loss(long held, long withoutMajority, long lost) {}

    /**
     * Chunks whose replicas are closer together than they have to be.
     *
     * @param racks chunks with two replicas in one rack, although there are enough racks
     * @param hosts of the others, chunks with two replicas on one host, although there are enough
     *     hosts
     */
    public record Crowded(long racks, long hosts) {
        private Crowded with(int urgency) {
            return new Crowded(
                    racks + (urgency == MoveChooser.RACK ? 1 : 0),
                    hosts + (urgency == MoveChooser.HOST ? 1 : 0));
        }
    }

    private final MetadataLog log;
    private final NodeTable nodes;
    private final Clock clock;
    private final PackCensus packs;
    private Map<WholeReplicas, Long> counted = Map.of();
    private Map<WholeReplicas, Long> counting = new HashMap<>();
    private Crowded crowded = new Crowded(0, 0);
    private Crowded crowding = new Crowded(0, 0);
    private ChunkId last = new ChunkId(0);
    private long dueNs;
    private boolean complete;

    /** Actions that wait for the end of the next full count. */
    private final List<Runnable> waiting = new ArrayList<>();

    private List<Runnable> served = List.of();

    public ReplicaCensus(MetadataLog log, NodeTable nodes, Clock clock) {
        this.log = log;
        this.nodes = nodes;
        this.clock = clock;
        this.packs = new PackCensus(log, nodes, clock);
        this.dueNs = clock.nanoTime();
    }

    /** Counts the next rows. */
    public void tick() {
        long nowNs = clock.nanoTime();
        if (isAwaited()) {
            for (int step = 0; step < HURRIED_STEPS && isAwaited(); step++) {
                step(nowNs);
            }
        } else if (nowNs - dueNs >= 0) {
            step(nowNs);
        }
    }

    /** The server needs the first count to tell whether all data is safe. */
    private boolean isAwaited() {
        return !complete || !waiting.isEmpty() || !served.isEmpty();
    }

    /** The packs come after the chunks. So a chunk that is packed meanwhile is not left out. */
    private void step(long nowNs) {
        if (packs.isCounting() || countChunks(nowNs)) {
            packs.step();
            if (!packs.isCounting()) {
                endCount(nowNs);
            }
        }
    }

    /** Returns whether these were the last chunks. */
    private boolean countChunks(long nowNs) {
        if (last.value() == 0) {
            served = List.copyOf(waiting);
            waiting.clear();
        }
        List<ChunkRow> rows = log.read(tables -> tables.chunksAfter(last.value(), STEP_ROWS));
        var chooser =
                new MoveChooser(nodes.allNodes(nowNs), nodes.candidates(nowNs), Set.of(), Map.of());
        for (ChunkRow row : rows) {
            counting.merge(wholeReplicasOf(row), 1L, Long::sum);
            crowding = crowding.with(chooser.urgency(row.replicas()));
        }
        if (rows.size() == STEP_ROWS) {
            last = rows.getLast().id();
        }
        return rows.size() < STEP_ROWS;
    }

    private void endCount(long nowNs) {
        counted = counting;
        complete = true;
        counting = new HashMap<>();
        crowded = crowding;
        crowding = new Crowded(0, 0);
        last = new ChunkId(0);
        dueNs = nowNs + PAUSE_NS;
        var done = served;
        served = List.of();
        done.forEach(Runnable::run);
    }

    private WholeReplicas wholeReplicasOf(ChunkRow row) {
        List<NodeId> whole = new ArrayList<>(row.replicas().size());
        List<NodeId> nonVoting = new ArrayList<>(0);
        for (NodeId id : row.replicas().nodes()) {
            NodeTable.Node node = nodes.node(id);
            if (node != null) {
                (node.row().nonVoting().covers(row.membersSince()) ? nonVoting : whole).add(id);
            }
        }
        return new WholeReplicas(whole, nonVoting, row.replicas().size());
    }

    /** Runs the action when all present chunks have been counted. */
    public void afterNextCount(Runnable action) {
        waiting.add(action);
    }

    /** Whether all chunks were counted since the server started. */
    public boolean isComplete() {
        return complete;
    }

    /**
     * Chunks with fewer replicas than they should have.
     *
     * @param left replicas on living nodes
     * @param of replicas in the set
     */
    public record Short(int left, int of) {}

    /** How many chunks miss replicas, those with the fewest first. */
    public SortedMap<Short, Long> shortOfReplicas() {
        long nowNs = clock.nanoTime();
        SortedMap<Short, Long> chunks =
                new TreeMap<>(Comparator.comparingInt(Short::left).thenComparing(Short::of));
        counted.forEach(
                (replicas, count) -> {
                    int left = replicas.left(node -> nodes.answers(node, nowNs));
                    if (left < replicas.size) {
                        chunks.merge(new Short(left, replicas.size), count, Long::sum);
                    }
                });
        return chunks;
    }

    /** Chunks that have no majority, because too many of their replicas are non-voting. */
    public long nonVotingChunks() {
        return counted.entrySet().stream()
                .filter(each -> 2 * each.getKey().nonVoting.size() >= each.getKey().size)
                .mapToLong(Map.Entry::getValue)
                .sum();
    }

    /** The packs of the last full count. */
    public PackCensus packs() {
        return packs;
    }

    /** As of the last full count. */
    public Crowded crowded() {
        return crowded;
    }

    /** Chunks on this node that have a replica on each of the targets already. */
    public long withoutTarget(NodeId drained, Set<NodeId> targets) {
        return counted.entrySet().stream()
                .filter(each -> each.getKey().has(drained))
                .filter(each -> targets.stream().allMatch(each.getKey()::has))
                .mapToLong(Map.Entry::getValue)
                .sum();
    }

    /** The loss that removing this node would cause. Only replicas on usable nodes count. */
    public Loss lossOf(NodeId removed, Set<NodeId> usable) {
        long held = 0;
        long withoutMajority = 0;
        long lost = 0;
        for (var entry : counted.entrySet()) {
            WholeReplicas replicas = entry.getKey();
            if (replicas.has(removed)) {
                int left = replicas.left(node -> !node.equals(removed) && usable.contains(node));
                held += entry.getValue();
                withoutMajority += left < replicas.size / 2 + 1 ? entry.getValue() : 0;
                lost += left == 0 ? entry.getValue() : 0;
            }
        }
        return new Loss(held, withoutMajority, lost);
    }
}
