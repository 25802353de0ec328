package org.keelfs.metadata.placement;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.DiskClass;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.schema.VolumeClasses;

/**
 * The invariants of disk classes, on random clusters: a class never costs a chunk a rack or a host,
 * moves to a class end, and no other move undoes them.
 */
final class ClassPlacementTest {
    private static final int SEEDS = 500;
    private static final long DISK = 1L << 40;
    private static final VolumeClasses SSD = VolumeClasses.of(DiskClass.SSD);

    private static Candidate node(
            int number, int host, int rack, double free, boolean alive, DiskClass diskClass) {
        return new Candidate(
                new NodeId(number),
                "n" + number,
                "r" + rack,
                "h" + host,
                (long) (free * DISK),
                DISK,
                0,
                alive,
                diskClass);
    }

    private static List<Candidate> cluster(SplittableRandom random) {
        int hosts = random.nextInt(1, 7);
        int racks = random.nextInt(1, 4);
        return IntStream.rangeClosed(1, random.nextInt(6, 14))
                .mapToObj(
                        i ->
                                node(
                                        i,
                                        i % hosts,
                                        i % hosts % racks,
                                        random.nextDouble(0.1, 1),
                                        true,
                                        random.nextBoolean() ? DiskClass.SSD : DiskClass.HDD))
                .toList();
    }

    private static List<Candidate> members(List<Candidate> all, List<NodeId> set) {
        return all.stream().filter(node -> set.contains(node.node())).toList();
    }

    private static Spread spread(List<Candidate> all, ReplicaSet set) {
        return new Spread(members(all, set.nodes()));
    }

    private static ReplicaSet after(ReplicaSet set, MoveChooser.Move move) {
        return new ReplicaSet(
                set.nodes().stream()
                        .map(node -> node.equals(move.out()) ? move.target() : node)
                        .toList());
    }

    private static boolean isWide(List<Candidate> all) {
        try {
            ClassPlacement.requireWide(all, DiskClass.SSD, 3);
            return true;
        } catch (FsException _) {
            return false;
        }
    }

    @Test
    void aNewChunkIsSpreadAsWidelyAsWithoutClasses() {
        for (int seed = 0; seed < SEEDS; seed++) {
            List<Candidate> all = cluster(new SplittableRandom(seed));
            Spread plain = spread(all, Placement.choose(all, Set.of(), 3, seed));
            Spread classed = spread(all, ClassPlacement.choose(all, Set.of(), 3, SSD, seed));
            assertFalse(plain.isWiderThan(classed), "seed " + seed);
        }
    }

    @Test
    void aClassOverflowsWhileItsChunksCanStillGrow() {
        List<Candidate> all =
                IntStream.rangeClosed(1, 6)
                        .mapToObj(
                                i ->
                                        node(
                                                i,
                                                i % 3,
                                                i % 3,
                                                i < 4 ? 0.04 : 0.5,
                                                true,
                                                i < 4 ? DiskClass.SSD : DiskClass.HDD))
                        .toList();
        var overflowing = new VolumeClasses(DiskClass.SSD, DiskClass.HDD, DiskClass.NONE);
        assertEquals(
                all.subList(3, 6),
                members(all, ClassPlacement.choose(all, Set.of(), 3, overflowing, 1).nodes()));
        assertEquals(
                all.subList(0, 3),
                members(all, ClassPlacement.choose(all, Set.of(), 3, SSD, 1).nodes()));
    }

    @Test
    void aSmallDiskTakesChunksBackOnlyIfSeveralFit() {
        var overflowing = new VolumeClasses(DiskClass.SSD, DiskClass.HDD, DiskClass.NONE);
        var set = new ReplicaSet(List.of(new NodeId(2)));
        for (long freeMib : List.of(200L, 600L)) {
            List<Candidate> all =
                    List.of(
                            new Candidate(
                                    new NodeId(1),
                                    "n",
                                    "r",
                                    "h",
                                    freeMib << 20,
                                    2L << 30,
                                    0,
                                    true,
                                    DiskClass.SSD),
                            node(2, 2, 2, 0.5, true, DiskClass.HDD));
            var chooser = new MoveChooser(all, all, Set.of(), Map.of());
            assertNotNull(chooser.forVolume(SSD).toClass(set, DiskClass.SSD, 0, Set.of()));
            assertEquals(
                    freeMib == 600,
                    chooser.forVolume(overflowing).toClass(set, DiskClass.SSD, 0, Set.of())
                            != null);
        }
    }

    @Test
    void aChangeLeavesWhatNewChunksNeed() {
        var small =
                new Candidate(
                        new NodeId(1), "n", "r", "h", 70 << 20, 100 << 20, 0, true, DiskClass.SSD);
        assertEquals(6 << 20, ClassPlacement.roomBytes(DiskClass.SSD, List.of(small)));
    }

    @Test
    void movesToAClassEndAndAreNeitherUnsafeNorUndone() {
        int arrived = 0;
        for (int seed = 0; seed < SEEDS; seed++) {
            List<Candidate> all = cluster(new SplittableRandom(seed));
            var chooser = new MoveChooser(all, all, Set.of(), Map.of());
            ReplicaSet set = Placement.choose(all, Set.of(), 3, seed);
            for (int steps = 0; ; steps++) {
                assertTrue(steps < 50, "seed " + seed);
                MoveChooser.Move toClass = chooser.toClass(set, DiskClass.SSD, seed, Set.of());
                MoveChooser.Move move = toClass == null ? chooser.choose(set, seed) : toClass;
                if (move == null) {
                    break;
                }
                ReplicaSet next = after(set, move);
                assertFalse(spread(all, set).isWiderThan(spread(all, next)), "seed " + seed);
                assertEquals(
                        chooser.misplaced(set, DiskClass.SSD) - (toClass == null ? 0 : 1),
                        chooser.misplaced(next, DiskClass.SSD),
                        "seed " + seed);
                set = next;
            }
            if (isWide(all)) {
                assertEquals(0, chooser.misplaced(set, DiskClass.SSD), "seed " + seed);
                assertEquals(
                        0,
                        chooser.misplaced(
                                ClassPlacement.choose(all, Set.of(), 3, SSD, seed), DiskClass.SSD),
                        "seed " + seed);
                arrived++;
            }
        }
        assertTrue(arrived > SEEDS / 3);
    }

    @Test
    void healingIsAsSafeAsWithoutClassesAndKeepsTheClassIfItCan() {
        for (int seed = 0; seed < SEEDS; seed++) {
            List<Candidate> all = cluster(new SplittableRandom(seed));
            ReplicaSet set = Placement.choose(all, Set.of(), 3, seed);
            Candidate lost = members(all, set.nodes()).getFirst();
            List<Candidate> usable = all.stream().filter(node -> !node.equals(lost)).toList();
            var staying = new Spread(members(usable, set.nodes()));
            MoveChooser.Move move =
                    new MoveChooser(all, usable, Set.of(lost.node()), Map.of()).choose(set, seed);
            assertNotNull(move);
            Candidate target = members(all, List.of(move.target())).getFirst();
            for (Candidate other :
                    usable.stream().filter(node -> !set.contains(node.node())).toList()) {
                int difference = staying.crowding(other) - staying.crowding(target);
                boolean hasBetterClass =
                        other.diskClass() == lost.diskClass()
                                && target.diskClass() != lost.diskClass();
                assertTrue(difference > 0 || (difference == 0 && !hasBetterClass), "seed " + seed);
            }
        }
    }

    private static List<Candidate> threeHosts(double thirdFree, int liveSsds) {
        return IntStream.range(0, 6)
                .mapToObj(
                        i ->
                                node(
                                        i + 1,
                                        i % 3,
                                        0,
                                        i == 2 ? thirdFree : 0.5,
                                        i >= 3 || i < liveSsds,
                                        i < 3 ? DiskClass.SSD : DiskClass.HDD))
                .toList();
    }

    @Test
    void aFullClassIsAnErrorButAnOutageIsNot() {
        List<Candidate> full = threeHosts(0, 3);
        assertEquals(
                Errno.ENOSPC,
                assertThrows(
                                FsException.class,
                                () -> ClassPlacement.choose(full, Set.of(), 3, SSD, 0))
                        .errno());
        var overflows = new VolumeClasses(DiskClass.SSD, DiskClass.HDD, DiskClass.NONE);
        assertEquals(
                List.of(1, 2, 6),
                ClassPlacement.choose(full, Set.of(), 3, overflows, 0).nodes().stream()
                        .map(NodeId::value)
                        .sorted()
                        .toList());
        for (int live = 0; live <= 3; live++) {
            List<Candidate> all = threeHosts(0.5, live);
            List<Candidate> chosen =
                    members(all, ClassPlacement.choose(all, Set.of(), 3, SSD, 0).nodes());
            assertTrue(chosen.stream().allMatch(Candidate::alive));
            assertEquals(live, ClassPlacement.of(DiskClass.SSD, chosen).size());
        }
    }

    @Test
    void theReserveOfANodeIsForHealingOnly() {
        List<Candidate> all = threeHosts(0.04, 3);
        var set = new ReplicaSet(List.of(new NodeId(1), new NodeId(2), new NodeId(6)));
        assertNull(
                new MoveChooser(all, all, Set.of(), Map.of())
                        .toClass(set, DiskClass.SSD, 0, Set.of()));
        var lost = new NodeId(6);
        assertEquals(
                new MoveChooser.Move(lost, new NodeId(3)),
                new MoveChooser(all, all.subList(0, 5), Set.of(lost), Map.of()).choose(set, 0));
    }
}
