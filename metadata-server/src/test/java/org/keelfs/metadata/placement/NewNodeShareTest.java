package org.keelfs.metadata.placement;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;

/** The promise of a hash ring: a new node takes about its share, and nothing else moves. */
class NewNodeShareTest {
    private static final int OLD_NODES = 9;
    private static final NodeId NEW = new NodeId(OLD_NODES + 1);
    private static final ErasureCode CODE = new ErasureCode(4, 2);

    /** Replicas or fragments that fit on a disk. */
    private static final int DISK = 1_000;

    /** The old disks are 80 % full. */
    private static final int STORED = OLD_NODES * DISK * 8 / 10;

    private final int[] used = new int[OLD_NODES + 1];

    private List<Candidate> nodes(int count) {
        long unit = Candidate.FREE_BYTES_MIN;
        return IntStream.range(0, count)
                .mapToObj(
                        i ->
                                new Candidate(
                                        new NodeId(i + 1),
                                        "node" + (i + 1),
                                        "",
                                        "",
                                        (DISK - used[i]) * unit,
                                        DISK * unit,
                                        0,
                                        true))
                .toList();
    }

    private static List<NodeId> replicas(List<Candidate> nodes, long seed) {
        return Placement.choose(nodes, Set.of(), 3, seed).nodes();
    }

    private static List<NodeId> fragments(List<Candidate> nodes, long seed) {
        return FragmentPlacement.choose(nodes, CODE, seed);
    }

    @Test
    void aNewNodeChangesOnlyItsShareOfThePlacements() {
        assertPlacesItsShare(NewNodeShareTest::replicas);
        assertPlacesItsShare(NewNodeShareTest::fragments);
    }

    private void assertPlacesItsShare(BiFunction<List<Candidate>, Long, List<NodeId>> place) {
        int all = 0;
        int changed = 0;
        for (long seed = 0; seed < 2_000; seed++) {
            var after = new ArrayList<>(place.apply(nodes(OLD_NODES + 1), seed));
            all += after.size();
            changed += after.remove(NEW) ? 1 : 0;
            assertTrue(place.apply(nodes(OLD_NODES), seed).containsAll(after), "seed " + seed);
        }
        assertEquals(0.1, (double) changed / all, 0.01);
    }

    @Test
    void replicasMoveOnlyToTheNewNode() {
        assertMovesItsShare(
                NewNodeShareTest::replicas,
                (all, holders) ->
                        new MoveChooser(all, all, Set.of(), Map.of())
                                .choose(new ReplicaSet(holders), 0));
    }

    @Test
    void fragmentsMoveOnlyToTheNewNode() {
        assertMovesItsShare(
                NewNodeShareTest::fragments,
                (all, holders) -> {
                    var move =
                            new FragmentChooser(all, all, Set.of(), Map.of(), _ -> false)
                                    .choose(FragmentChooserTest.pack(1, CODE, holders));
                    return move == null
                            ? null
                            : new MoveChooser.Move(holders.get(move.index()), move.target());
                });
    }

    private void assertMovesItsShare(
            BiFunction<List<Candidate>, Long, List<NodeId>> place,
            BiFunction<List<Candidate>, List<NodeId>, MoveChooser.@Nullable Move> choose) {
        var sets = new ArrayList<List<NodeId>>();
        while (IntStream.of(used).sum() < STORED) {
            sets.add(new ArrayList<>(place.apply(nodes(OLD_NODES), (long) sets.size())));
            sets.getLast().forEach(node -> used[node.value() - 1]++);
        }
        int moves = 0;
        for (int before = -1; moves != before; ) {
            before = moves;
            for (List<NodeId> holders : sets) {
                if (choose.apply(nodes(OLD_NODES + 1), holders) instanceof MoveChooser.Move move) {
                    assertEquals(NEW, move.target());
                    holders.set(holders.indexOf(move.out()), NEW);
                    used[move.out().value() - 1]--;
                    used[OLD_NODES]++;
                    moves++;
                }
            }
        }
        int share = STORED / (OLD_NODES + 1);
        assertTrue(
                moves <= share && moves >= share - DISK / 20,
                moves + " moves for a share of " + share);
    }
}
