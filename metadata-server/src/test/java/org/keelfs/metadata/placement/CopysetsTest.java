package org.keelfs.metadata.placement;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.NodeId;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.NodeSet;
import org.keelfs.schema.NodeSetCount;
import org.keelfs.schema.PackRow;

/** Which sets are reused. Each node is on a host of its own. */
class CopysetsTest {
    private static final ErasureCode CODE = new ErasureCode(4, 2);
    private static final long DISK = 1L << 40;

    private final Copysets copysets = new Copysets(List.of());
    private final Map<NodeId, Candidate> nodes = new TreeMap<>();
    private final SplittableRandom seeds = new SplittableRandom(1);

    private void put(int number, String rack, long free, boolean alive) {
        nodes.put(
                new NodeId(number),
                new Candidate(new NodeId(number), "node" + number, rack, "", free, DISK, 0, alive));
    }

    @BeforeEach
    void addNodes() {
        IntStream.rangeClosed(1, 30).forEach(i -> put(i, "rack" + i % 2, DISK / 2, true));
    }

    private List<Candidate> all() {
        return List.copyOf(nodes.values());
    }

    private Set<Set<NodeId>> place(boolean packs) {
        Set<Set<NodeId>> sets = new HashSet<>();
        for (int i = 0; i < 3_000; i++) {
            long seed = seeds.nextLong();
            List<NodeId> set =
                    copysets.reuse(
                            packs
                                    ? FragmentPlacement.choose(all(), CODE, seed)
                                    : Placement.choose(all(), Set.of(), 3, seed).nodes(),
                            nodes::get,
                            seed);
            copysets.add(set);
            sets.add(Set.copyOf(set));
        }
        return sets;
    }

    @Test
    void noChunkGoesToADeadOrFullNodeAndANewRackIsUsedAtOnce() {
        assertTrue(place(false).size() < 750);
        put(1, "rack1", DISK / 2, false);
        put(2, "rack0", 0, true);
        put(31, "new", DISK, true);
        for (Set<NodeId> set : place(false)) {
            assertTrue(
                    set.contains(new NodeId(31))
                            && !set.contains(new NodeId(1))
                            && !set.contains(new NodeId(2)),
                    set::toString);
        }
    }

    @Test
    void thePacksOfASetHealToThreeNodesAtMost() {
        Set<Set<NodeId>> sets = place(true);
        assertTrue(sets.size() < 400);
        List<NodeId> set = sets.iterator().next().stream().sorted().toList();
        List<Candidate> others =
                all().stream().filter(each -> !each.node().equals(set.getFirst())).toList();
        var chooser =
                new FragmentChooser(all(), others, Set.of(set.getFirst()), Map.of(), _ -> false)
                        .reusing(copysets);
        Set<NodeId> targets = new HashSet<>();
        for (int pack = 1; pack < 100; pack++) {
            PackRow row =
                    FragmentChooserTest.pack(pack, CODE, set)
                            .withFragments(
                                    set.stream()
                                            .map(
                                                    node ->
                                                            new Fragment(
                                                                    new ChunkId(
                                                                            seeds.nextInt(
                                                                                    1, 1 << 30)),
                                                                    node,
                                                                    1,
                                                                    new byte[0]))
                                            .toList());
            NodeId target = Objects.requireNonNull(chooser.replace(row, 0).target());
            copysets.add(Stream.concat(set.stream().skip(1), Stream.of(target)).toList());
            targets.add(target);
        }
        assertTrue(targets.size() <= 3, targets::toString);
    }

    @Test
    void healingAvoidsTheNearlyFullTargetsOfASet() {
        var _ = place(false);
        List<Candidate> staying = all().subList(0, 2);
        List<Candidate> known = copysets.completing(all(), staying, 3);
        assertTrue(known.size() > 1);
        known.forEach(each -> put(each.node().value(), each.rack(), DISK / 1_000, true));
        assertEquals(
                DISK / 2,
                Objects.requireNonNull(copysets.another(all(), staying, 3, 1)).freeBytes());
    }

    @Test
    void oneBatchOfMovesUsesSeveralTargets() {
        var _ = place(false);
        List<Candidate> staying = all().subList(0, 2);
        all().subList(2, 8)
                .forEach(each -> copysets.add(List.of(new NodeId(1), new NodeId(2), each.node())));
        List<Candidate> busy =
                all().stream()
                        .map(
                                each ->
                                        new Candidate(
                                                each.node(),
                                                each.name(),
                                                each.rack(),
                                                "",
                                                DISK / 2,
                                                DISK,
                                                100L + each.node().value(),
                                                true))
                        .toList();
        assertTrue(
                seeds.longs(64)
                                .mapToObj(seed -> copysets.another(busy, staying, 3, seed))
                                .distinct()
                                .count()
                        > 3);
    }

    @Test
    void packsOnRandomSetsReachReusedSetsAndStaySpread() {
        List<List<NodeId>> packs =
                seeds.longs(3_000)
                        .mapToObj(
                                seed ->
                                        FragmentPlacement.choose(all(), CODE, seed).stream()
                                                .sorted()
                                                .toList())
                        .toList();
        var counted =
                new Copysets(
                        packs.stream()
                                .map(set -> new NodeSetCount(new NodeSet(CODE.data(), set), 1))
                                .toList());
        var chooser =
                new FragmentChooser(all(), all(), Set.of(), Map.of(), _ -> false).reusing(counted);
        Set<Set<NodeId>> sets = new HashSet<>();
        for (List<NodeId> pack : packs) {
            var holders = new ArrayList<>(pack);
            for (int moves = 1;
                    chooser.choose(FragmentChooserTest.pack(1, CODE, holders))
                            instanceof FragmentChooser.FragmentMove move;
                    moves++) {
                assertEquals(
                        MoveChooser.SURPLUS,
                        chooser.urgency(
                                new NodeSet(CODE.data(), holders.stream().sorted().toList())));
                holders.set(move.index(), Objects.requireNonNull(move.target()));
                assertTrue(moves < CODE.fragments());
                assertEquals(
                        3,
                        holders.stream().distinct().filter(node -> node.value() % 2 == 0).count());
            }
            sets.add(Set.copyOf(holders));
        }
        assertTrue(sets.size() < 1_000, sets.size() + " sets");
    }
}
