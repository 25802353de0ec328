package org.keelfs.metadata.heal;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.keelfs.metadata.placement.Candidate;
import org.keelfs.metadata.placement.MoveChooser;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.namespace.ChunkRow;

/** Which chunks a healer begins with. */
class HealingRoundTest {
    private final HealingRound round = new HealingRound();

    /** Nodes 1 and 2 are lost, node 3 drains, and nodes 4 and 5 share a rack. */
    private static MoveChooser chooser() {
        var nodes =
                IntStream.rangeClosed(1, 8)
                        .mapToObj(
                                i ->
                                        new Candidate(
                                                new NodeId(i),
                                                "r" + (i == 5 ? 4 : i),
                                                "",
                                                1L << 40,
                                                0,
                                                0,
                                                i > 2))
                        .toList();
        Set<NodeId> leaving = Set.of(new NodeId(1), new NodeId(2), new NodeId(3));
        return new MoveChooser(
                nodes,
                nodes.stream().filter(node -> !leaving.contains(node.node())).toList(),
                leaving,
                Map.of());
    }

    private static ChunkRow chunk(long id, int... nodes) {
        var set = new ReplicaSet(IntStream.of(nodes).mapToObj(NodeId::new).toList());
        return ChunkRow.created(new ChunkId(id), new InodeId(1), id, 1, new byte[0], set, 0);
    }

    private List<Long> order() {
        return order(round);
    }

    private static List<Long> order(HealingRound round) {
        var order = new ArrayList<Long>();
        for (var wish = round.first(); wish != null; wish = round.first()) {
            order.add(wish.chunk().value());
            round.remove(wish);
        }
        return order;
    }

    @Test
    void chunksWithTheFewestLivingReplicasComeFirst() {
        round.onRows(
                List.of(chunk(1, 4, 5, 6), chunk(2, 6, 7, 8), chunk(3, 3, 7, 8), chunk(4, 1, 7, 8)),
                false,
                chooser());
        assertFalse(round.isWalked());
        assertEquals(4, round.last());
        round.onRows(List.of(chunk(5, 1, 2, 6, 7, 8), chunk(6, 2, 6, 7)), true, chooser());
        assertTrue(round.isWalked());
        assertEquals(List.of(4L, 6L, 3L, 5L, 1L), order());
    }

    @Test
    void theMostUrgentOnesStayWhenThereAreTooMany() {
        var rows = new ArrayList<ChunkRow>();
        for (int i = 1; i <= HealingRound.WISHES_MAX; i++) {
            rows.add(chunk(i, 3, 7, 8));
        }
        round.onRows(rows, false, chooser());
        long quiet = round.pauseNs();
        round.onRows(List.of(chunk(9_000, 1, 7, 8)), true, chooser());
        assertTrue(round.pauseNs() < quiet, "the next round has to find the one that is left out");
        List<Long> order = order();
        assertEquals(HealingRound.WISHES_MAX, order.size());
        assertEquals(9_000, order.getFirst());
    }

    /** Nodes 1 and 2 were a majority of these chunks. They must not keep the others waiting. */
    @Test
    void chunksThatCannotMoveLeaveRoomForTheOthers() {
        var rows = new ArrayList<ChunkRow>();
        for (int i = 1; i <= HealingRound.WISHES_MAX; i++) {
            rows.add(chunk(i, 1, 2, 8));
        }
        rows.add(chunk(9_000, 1, 7, 8));
        round.onRows(rows, true, chooser());
        assertEquals(List.of(9_000L), order());
        assertTrue(round.needs().contains("has to come back"), round.needs());
    }

    /** Each third chunk has a lost replica, and each other third a draining one. */
    @Test
    void manyMovesTakeFewWalks() {
        int count = 60 * HealingRound.WISHES_MAX;
        var rows = new ArrayList<ChunkRow>();
        for (long id = 1; id <= count; id++) {
            rows.add(chunk(id, new int[] {1, 3, 6}[(int) (id % 3)], 7, 8));
        }
        var moved = new ArrayList<Long>();
        long walked = 0;
        for (HealingRound now = round; moved.size() < count / 3 * 2; now = now.next()) {
            while (!now.isWalked()) {
                var step =
                        rows.subList((int) now.last(), (int) Math.min(now.last() + 1_024, count));
                now.onRows(step, step.size() < 1_024, chooser());
                walked += step.size();
            }
            assertTrue(walked < 6L * count, "a walk for each round");
            for (long id : order(now)) {
                rows.set((int) id - 1, chunk(id, 6, 7, 8));
                moved.add(id);
            }
        }
        assertTrue(
                moved.stream().limit(count / 3).allMatch(id -> id % 3 == 0), "lost replicas first");
    }

    @Test
    void theRoundAfterANodeHasComeBackLooksAtAllChunks() {
        var rows = new ArrayList<>(List.of(chunk(1, 1, 2, 8)));
        for (int i = 2; i <= 2 * HealingRound.WISHES_MAX; i++) {
            rows.add(chunk(i, 1, 7, 8));
        }
        round.onRows(rows, true, chooser());
        assertEquals(HealingRound.WISHES_MAX + 1, round.next().last());
        assertFalse(round.next().needs().isEmpty(), "the first chunk still needs help");
        round.onNodesChanged();
        assertEquals(0, round.next().last());
        assertEquals("", round.next().needs());
    }

    @Test
    void withoutAnythingToMoveTheNextRoundIsFarAway() {
        round.onRows(List.of(chunk(1, 6, 7, 8)), true, chooser());
        assertNull(round.first());
        long idle = round.pauseNs();
        round.onRows(List.of(chunk(2, 1, 2, 8)), true, chooser());
        assertTrue(round.pauseNs() < idle);
        round.retrySoon();
        assertTrue(round.pauseNs() < idle / 100);
    }
}
