package org.keelfs.metadata.repair;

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
        round.onRows(List.of(chunk(5, 1, 2, 8), chunk(6, 2, 6, 7)), true, chooser());
        assertTrue(round.isWalked());
        assertEquals(List.of(5L, 4L, 6L, 3L, 1L), order());
    }

    @Test
    void theMostUrgentOnesStayWhenThereAreTooMany() {
        var rows = new ArrayList<ChunkRow>();
        for (int i = 1; i <= HealingRound.WISHES_MAX; i++) {
            rows.add(chunk(i, 1, 7, 8));
        }
        round.onRows(rows, false, chooser());
        long quiet = round.pauseNs();
        round.onRows(List.of(chunk(9_000, 1, 2, 8)), true, chooser());
        assertTrue(round.pauseNs() < quiet, "the next round has to find the one that is left out");
        List<Long> order = order();
        assertEquals(HealingRound.WISHES_MAX, order.size());
        assertEquals(9_000, order.getFirst());
    }

    @Test
    void withoutAnythingToMoveTheNextRoundIsFarAway() {
        round.onRows(List.of(chunk(1, 6, 7, 8)), true, chooser());
        assertNull(round.first());
        long idle = round.pauseNs();
        round.miss("a node");
        assertTrue(round.pauseNs() < idle);
        round.retrySoon();
        assertTrue(round.pauseNs() < idle / 100);
    }
}
