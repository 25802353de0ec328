package org.keelfs.it.scale;

import java.util.ArrayList;
import java.util.Collections;
import java.util.DoubleSummaryStatistics;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.keelfs.metadata.nodes.NodeReport;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.metadata.placement.Candidate;
import org.keelfs.metadata.placement.Copysets;
import org.keelfs.metadata.placement.MoveChooser;
import org.keelfs.metadata.placement.Placement;
import org.keelfs.model.DiskClass;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.register.NonVoting;
import org.keelfs.schema.NodeRow;
import org.keelfs.schema.NodeSet;
import org.keelfs.schema.NodeSetCount;
import org.keelfs.schema.VolumeClasses;

/**
 * Places, heals and rebalances chunks with the classes of the metadata server, without a cluster.
 * Each host has four disks. Confined to one thread.
 */
final class PlacementModel {
    static final int NODES_PER_HOST = 4;
    static final long DISK_BYTES = 16_000_000_000_000L;

    /** One placement stands for many chunks, so that a run takes seconds. */
    private static final int UNITS_PER_DISK = 2_000;

    private static final long UNIT_BYTES = DISK_BYTES / UNITS_PER_DISK;

    private final int racks;
    private final VolumeClasses classes;
    private final NodeTable table = new NodeTable(List.of(), 1, 0);
    private final Map<NodeId, Integer> used = new HashMap<>();
    private final Map<ReplicaSet, Long> sets = new LinkedHashMap<>();
    private long seed;

    /** Of the disks that were lost, the largest part that one node had to copy. */
    private final DoubleSummaryStatistics busiest = new DoubleSummaryStatistics();

    /** Empty nodes with the numbers from 1 on. */
    PlacementModel(int nodes, int racks) {
        this(nodes, racks, VolumeClasses.NONE);
    }

    /** With a main class, the first disk of each host has it, and the others are HDDs. */
    PlacementModel(int nodes, int racks, VolumeClasses classes) {
        this.classes = classes;
        table.placement().useClasses(classes.main() != DiskClass.NONE);
        this.racks = racks;
        IntStream.range(0, nodes).forEach(_ -> register());
    }

    private void register() {
        int index = used.size();
        int host = index / NODES_PER_HOST;
        var row =
                new NodeRow(
                        new NodeId(index + 1),
                        new byte[0],
                        "node" + index,
                        "",
                        1,
                        "rack" + host % racks,
                        false,
                        1,
                        1,
                        0,
                        NonVoting.NONE,
                        List.of(),
                        false,
                        "host" + host,
                        0,
                        0,
                        NodeRow.Comparison.NONE,
                        index % NODES_PER_HOST == 0 ? classes.main() : DiskClass.HDD);
        table.onRegistered(row, DISK_BYTES, DISK_BYTES, 0);
        used.put(row.id(), 0);
    }

    private void heartbeats() {
        for (NodeTable.Node node : table.all()) {
            long free = DISK_BYTES - UNIT_BYTES * used.getOrDefault(node.row().id(), 0);
            boolean _ = table.onHeartbeat(node, NodeReport.started(DISK_BYTES, free, 0), 0);
        }
    }

    private void census() {
        heartbeats();
        table.placement()
                .onCounted(
                        new Copysets(
                                sets.entrySet().stream()
                                        .map(
                                                each ->
                                                        new NodeSetCount(
                                                                new NodeSet(
                                                                        0, each.getKey().nodes()),
                                                                each.getValue()))
                                        .toList()));
    }

    private void add(ReplicaSet set, int count) {
        sets.merge(set, (long) count, (a, b) -> a + b == 0 ? null : a + b);
        set.nodes().forEach(node -> used.merge(node, count, Integer::sum));
    }

    /** Writes this share of all disks. Returns the set of each placement. */
    List<ReplicaSet> write(double share) {
        List<ReplicaSet> placed = new ArrayList<>();
        int nodes = table.living(0).size();
        while (3 * placed.size() < share * UNITS_PER_DISK * nodes) {
            ReplicaSet set = table.placement().choose(3, classes, Set.of(), ++seed, 0);
            table.placement().notePlaced(set.nodes(), List.of());
            add(set, 1);
            placed.add(set);
            if (placed.size() % (10 * nodes) == 0) {
                census();
            } else if (placed.size() % nodes == 0) {
                heartbeats();
            }
        }
        census();
        return placed;
    }

    /** Places so many units as release 0.1.0 did. Returns the set of each. */
    List<ReplicaSet> writeAtRandom(int units) {
        List<Candidate> nodes = table.placement().candidates(0);
        List<ReplicaSet> placed =
                Stream.generate(() -> Placement.choose(nodes, Set.of(), 3, ++seed))
                        .limit(units)
                        .toList();
        placed.forEach(set -> add(set, 1));
        return placed;
    }

    /**
     * Loses a node and adds one, so many times. Each change is healed, and programs write between
     * them.
     */
    void replace(int count) {
        var random = new SplittableRandom(count);
        for (int i = 0; i < count; i++) {
            List<NodeId> living = table.living(0).stream().sorted().toList();
            NodeId lost = living.get(random.nextInt(living.size()));
            Map<NodeId, Integer> before = Map.copyOf(used);
            table.update(Objects.requireNonNull(table.node(lost)).row().removed());
            settle(Set.of(lost), MoveChooser.RACK);
            int most =
                    living.stream()
                            .mapToInt(
                                    node ->
                                            used.getOrDefault(node, 0)
                                                    - before.getOrDefault(node, 0))
                            .max()
                            .orElse(0);
            busiest.accept((double) most / before.getOrDefault(lost, 1));
            var _ = write(Math.min(0.1, 12.0 / living.size()) / count);
            grow(1);
        }
    }

    /** Adds nodes, and rebalances. */
    void grow(int nodes) {
        IntStream.range(0, nodes).forEach(_ -> register());
        settle(Set.of(), MoveChooser.NONE);
    }

    private MoveChooser chooser(Set<NodeId> leaving) {
        return new MoveChooser(
                        table.placement().allNodes(0),
                        table.placement().candidates(0),
                        leaving,
                        Map.of())
                .reusing(table.placement().copysets());
    }

    /** Makes all moves below this urgency. The sets take turns as in the rounds of the healer. */
    private void settle(Set<NodeId> leaving, int urgencyEnd) {
        int window = leaving.isEmpty() ? MoveChooser.FILLING_SETS_MAX : Integer.MAX_VALUE;
        boolean moved = true;
        while (moved) {
            moved = false;
            census();
            MoveChooser first = chooser(leaving);
            List<ReplicaSet> due =
                    new ArrayList<>(
                            sets.keySet().stream()
                                    .filter(set -> first.urgency(set) < urgencyEnd)
                                    .toList());
            Collections.shuffle(due, new SplittableRandom(seed));
            while (!due.isEmpty()) {
                heartbeats();
                MoveChooser chooser = chooser(leaving);
                List<ReplicaSet> turn = due.subList(0, Math.min(window, due.size()));
                turn.removeIf(set -> !move(set, chooser));
                moved |= !turn.isEmpty();
            }
        }
    }

    private boolean move(ReplicaSet set, MoveChooser chooser) {
        if (!sets.containsKey(set)
                || !(chooser.choose(set, ++seed) instanceof MoveChooser.Move move)) {
            return false;
        }
        var to =
                new ReplicaSet(
                        set.nodes().stream()
                                .map(node -> node.equals(move.out()) ? move.target() : node)
                                .toList());
        table.placement().notePlaced(to.nodes(), set.nodes());
        add(set, -1);
        add(to, 1);
        return true;
    }

    /** The placements with a replica on another class than the main one. */
    long misplaced() {
        MoveChooser chooser = chooser(Set.of());
        return sets.entrySet().stream()
                .filter(each -> chooser.misplaced(each.getKey(), classes.main()) > 0)
                .mapToLong(Map.Entry::getValue)
                .sum();
    }

    /** The placements on one node. */
    int usedOn(int node) {
        return used.getOrDefault(new NodeId(node), 0);
    }

    int setCount() {
        return sets.size();
    }

    /** Difference between the used fractions of the fullest and the emptiest disk. */
    double fillDifference() {
        var units =
                table.living(0).stream()
                        .mapToInt(node -> used.getOrDefault(node, 0))
                        .summaryStatistics();
        return (double) (units.getMax() - units.getMin()) / UNITS_PER_DISK;
    }

    @Override
    public String toString() {
        double nodes = table.living(0).size();
        return String.format(
                        Locale.ROOT,
                        "%,d replica sets, disks equally full within %.1f %%, three lost disks lose data in %.2g %% of the cases",
                        sets.size(),
                        100 * fillDifference(),
                        600.0 * sets.size() / (nodes * (nodes - 1) * (nodes - 2)))
                + (busiest.getCount() == 0
                        ? ""
                        : String.format(
                                Locale.ROOT,
                                ", the busiest node copies %.1f %% of a lost disk",
                                100 * busiest.getAverage()));
    }
}
