package org.keelfs.metadata.heal;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.metadata.nodes.CountedTables;
import org.keelfs.metadata.placement.Candidate;
import org.keelfs.metadata.placement.Copysets;
import org.keelfs.metadata.placement.FamilyMoves;
import org.keelfs.metadata.placement.FragmentChooser;
import org.keelfs.metadata.placement.MoveChooser;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.NodeSetCount;

/** Which chunks a healer begins with, and how many rows it reads for them. */
class HealingRoundTest {
    private static final Set<NodeId> LEAVING = Set.copyOf(CountedTables.set(1, 2, 3).nodes());

    /** Nodes 1 and 2 are lost, node 3 drains, and nodes 4 and 5 share a rack. */
    private static final List<Candidate> ALL =
            IntStream.rangeClosed(1, 8)
                    .mapToObj(
                            i ->
                                    new Candidate(
                                            new NodeId(i),
                                            "node" + i,
                                            "r" + (i == 5 ? 4 : i),
                                            "",
                                            1L << 40,
                                            0,
                                            0,
                                            i > 2))
                    .toList();

    private static final List<Candidate> USABLE = ALL.subList(3, 8);

    private final CountedTables rows = new CountedTables();
    private final MoveChooser chooser = new MoveChooser(ALL, USABLE, LEAVING, Map.of());
    private final HealingRound round = new HealingRound();

    private void count(Long... damagedPacks) {
        List<NodeSetCount> sets = new ArrayList<>();
        rows.tables.nodeSets().forEachCount(sets::add);
        assertTrue(round.begin());
        round.onCount(sets, Set.of(damagedPacks));
        var _ = rows.takeReads();
    }

    private List<Long> take() {
        var order = new ArrayList<Long>();
        for (var wish = round.first(); wish != null; wish = round.first()) {
            order.add(wish.chunk().value());
            round.remove(wish);
        }
        return order;
    }

    private List<Long> tick() {
        var _ = round.findMoves(rows.tables, chooser);
        return take();
    }

    private List<Long> order() {
        var order = new ArrayList<Long>();
        while (!round.isOver()) {
            order.addAll(tick());
        }
        return order;
    }

    @Test
    void chunksWithTheFewestLivingReplicasComeFirst() {
        rows.addChunks(1, 1, 4, 5, 6);
        rows.addChunks(2, 1, 6, 7, 8);
        rows.addChunks(3, 1, 3, 7, 8);
        rows.addChunks(4, 1, 1, 7, 8);
        rows.addChunks(5, 1, 1, 2, 6, 7, 8);
        rows.addChunks(6, 1, 2, 6, 7);
        assertEquals(List.of(), tick());
        assertFalse(round.isOver(), "no count has come");
        count();
        assertEquals(List.of(4L, 6L, 3L, 5L, 1L), order());
    }

    @Test
    void onlyTheChunksThatMoveAreRead() {
        rows.addChunks(1, 5_000, 6, 7, 8);
        rows.addChunks(10_000, 5_000, 3, 7, 8);
        rows.addChunks(20_000, 1_000, 1, 7, 8);
        rows.addChunks(30_000, 1_000, 2, 7, 8);
        count();
        List<Long> order = new ArrayList<>(tick());
        assertTrue(order.size() >= 600, "a tick feeds twice 3,000 moves a second");
        assertTrue(order.containsAll(List.of(20_000L, 30_000L)), "equally urgent sets take turns");
        order.addAll(order());
        assertEquals(7_000, Set.copyOf(order).size());
        assertTrue(order.stream().limit(2_000).allMatch(id -> id >= 20_000), "lost replicas first");
        assertEquals(2 * 7_000, rows.takeReads(), "an entry and a row for each move");
    }

    @Test
    void theSearchWaitsForTheMoves() {
        rows.addChunks(1, 2 * HealingRound.WISHES_MAX, 1, 7, 8);
        count();
        IntStream.range(0, 20)
                .forEach(_ -> assertTrue(round.findMoves(rows.tables, chooser).isWalked()));
        assertEquals(HealingRound.WISHES_MAX, take().size());
        assertFalse(round.isOver());
    }

    /** Nodes 1 and 2 were a majority of these chunks. They must not keep the others waiting. */
    @Test
    void chunksThatCannotMoveLeaveRoomForTheOthers() {
        rows.addChunks(1, HealingRound.WISHES_MAX, 1, 2, 8);
        rows.addChunks(9_000, 1, 1, 7, 8);
        count();
        assertEquals(List.of(9_000L), tick());
        assertEquals(4, rows.takeReads());
        assertTrue(round.needs().contains("has to come back"), round.needs());
        assertEquals(10_000_000_000L, round.pauseNs());
    }

    @Test
    void aNodeThatComesOrGoesEndsALongRound() {
        rows.addChunks(1, 3 * HealingRound.TICK_ROWS, 1, 7, 8);
        count();
        round.onNodesChanged();
        assertFalse(tick().isEmpty());
        assertTrue(round.isOver() && round.isUnfinished() && !round.endsWalk());
        assertEquals(0, round.pauseNs());
    }

    /** Otherwise the healer would forget a store that still has a replica. */
    @Test
    void aChunkThatMovesToANewSetAfterTheCountGetsAnotherRound() {
        rows.addChunks(1, 1, 1, 3, 8);
        count();
        rows.move(1, 2, 3, 7, 8);
        assertEquals(List.of(), order());
        assertTrue(round.isUnfinished());
    }

    @Test
    void aChunkFollowsItsFamilyFromASetThatNeedsNoMove() {
        var frozen =
                ChunkRow.created(
                                new ChunkId(1),
                                new InodeId(1),
                                0,
                                1,
                                new byte[0],
                                CountedTables.set(6, 7, 8),
                                0)
                        .frozen();
        rows.tables.putChunk(frozen);
        rows.addChunks(2, 1, 6, 7, 8);
        var families = new FamilyMoves();
        families.onMove(frozen, new MoveChooser.Move(new NodeId(6), new NodeId(4)));
        count();
        var _ =
                round.findMoves(
                        rows.tables, new MoveChooser(ALL, USABLE, LEAVING, Map.of(), families));
        assertEquals(List.of(1L), take());
    }

    @Test
    void onlyDamagedPacksAndThoseOfLeavingNodesAreRead() {
        LongStream.rangeClosed(1, 100).forEach(i -> rows.addPack(10 * i, 6, 7, 8));
        rows.addPack(2_000, 3, 7, 8);
        rows.addPack(2_010, 1, 2, 8);
        count(50L);
        var _ =
                round.findRebuilds(
                        rows.tables,
                        new FragmentChooser(
                                ALL, USABLE, LEAVING, Map.of(), new ChunkId(56)::equals));
        assertEquals(List.of(50L, 2_000L), take());
        assertEquals(5, rows.takeReads());
        assertTrue(round.needs().contains("pack 2010"), round.needs());
    }

    @Test
    void withoutAnythingToMoveTheNextRoundIsFarAway() {
        rows.addChunks(1, 1, 6, 7, 8);
        count();
        assertEquals(List.of(), order());
        long idle = round.pauseNs();
        round.retrySoon();
        assertTrue(round.pauseNs() < idle / 100);
    }

    /** The chunk needs a second move, or its first one fails. Lesser moves may take days. */
    @Test
    void lesserMovesDoNotKeepAnUrgentChunkWaiting() {
        rows.addChunks(1, 1, 1, 3, 8);
        rows.addChunks(2, 2 * HealingRound.TICK_ROWS, 4, 5, 6);
        count();
        oneMoveInEachTick();
        assertTrue(round.isOver() && round.isUnfinished() && !round.endsWalk());
    }

    @Test
    void aRoundOfLesserMovesAloneGoesOn() {
        rows.addChunks(2, 2 * HealingRound.TICK_ROWS, 4, 5, 6);
        count();
        oneMoveInEachTick();
        assertFalse(round.isOver());
    }

    private void oneMoveInEachTick() {
        for (int tick = 0; tick < 600 && !round.isOver(); tick++) {
            if (round.findMoves(rows.tables, chooser).first()
                    instanceof HealingRound.PendingMove wish) {
                round.remove(wish);
            }
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void consolidationGivesWayAfterAMinuteOrAtAFault(boolean fault) {
        List<Candidate> many =
                IntStream.rangeClosed(1, 30)
                        .mapToObj(
                                i ->
                                        new Candidate(
                                                new NodeId(i),
                                                "node" + i,
                                                "",
                                                "",
                                                1L << 40,
                                                0,
                                                0,
                                                true))
                        .toList();
        var random = new SplittableRandom(1);
        LongStream.range(1, 4_000)
                .forEach(
                        id ->
                                rows.addChunks(
                                        id, 1, random.ints(1, 31).distinct().limit(3).toArray()));
        List<NodeSetCount> sets = new ArrayList<>();
        rows.tables.nodeSets().forEachCount(sets::add);
        var reusing = new MoveChooser(many, many, Set.of(), Map.of()).reusing(new Copysets(sets));
        count();
        for (int i = 0; i < (fault ? 1 : HealingRound.SURPLUS_TICKS); i++) {
            assertEquals(
                    MoveChooser.SURPLUS,
                    Objects.requireNonNull(round.findMoves(rows.tables, reusing).first())
                            .urgency());
        }
        if (fault) {
            round.onNodesChanged();
        }
        assertTrue(round.findMoves(rows.tables, reusing).isOver() && round.isUnfinished());
    }
}
