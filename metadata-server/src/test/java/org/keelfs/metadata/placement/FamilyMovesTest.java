package org.keelfs.metadata.placement;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.schema.ChunkRow;

/** A chunk and its copies move to the same node. */
class FamilyMovesTest {
    private static final long DISK = 10L << 30;
    private static final ReplicaSet FIRST =
            new ReplicaSet(IntStream.of(1, 2, 3).mapToObj(NodeId::new).toList());

    private final FamilyMoves families = new FamilyMoves();

    private static ChunkRow frozen(long id) {
        return ChunkRow.created(new ChunkId(id), new InodeId(5), 0, 1, new byte[0], FIRST, 0)
                .frozen();
    }

    private static ChunkRow copy(ChunkRow origin, long id) {
        return origin.copy(new ChunkId(id), new InodeId(5), 0, 2, 3, 0).withoutOrigin();
    }

    private MoveChooser chooser(Set<NodeId> leaving, int... freePercent) {
        List<Candidate> all =
                IntStream.range(0, freePercent.length)
                        .mapToObj(
                                i ->
                                        new Candidate(
                                                new NodeId(i + 1),
                                                "node" + (i + 1),
                                                "rack",
                                                "",
                                                DISK / 100 * freePercent[i],
                                                DISK,
                                                freePercent[i] % 7,
                                                true))
                        .toList();
        return new MoveChooser(
                all,
                all.stream().filter(c -> !leaving.contains(c.node())).toList(),
                leaving,
                Map.of(),
                families);
    }

    @Test
    void aFamilyLeavesANodeForOneTargetWhateverTheFreeSpaceIs() {
        var random = new Random(1);
        var targets = new HashSet<NodeId>();
        Supplier<MoveChooser> now =
                () -> chooser(Set.of(new NodeId(1)), random.ints(7, 10, 90).toArray());
        for (int id = 1; id <= 40; id++) {
            MoveChooser.Move move = now.get().choose(frozen(id));
            targets.add(move.target());
            for (int copy = 1; copy <= 24; copy++) {
                assertEquals(move, now.get().choose(copy(frozen(id), 100L * copy + id)));
            }
        }
        assertEquals(4, targets.size());
    }

    @Test
    void rebalancingEndsAFamilyBeforeItBeginsAnother() {
        ChunkRow origin = frozen(1);
        ChunkRow copy = copy(origin, 3);
        ChunkRow other = frozen(2);
        MoveChooser uneven = chooser(Set.of(), 40, 50, 50, 90);
        MoveChooser even = chooser(Set.of(), 50, 50, 50, 50);
        MoveChooser.Move move = uneven.choose(origin);
        families.onMove(origin, move);
        families.onWalked();
        assertEquals(MoveChooser.NONE, uneven.urgency(other));
        assertEquals(MoveChooser.FILL, even.urgency(copy));
        assertEquals(MoveChooser.Obstacle.NONE, even.obstacle(copy));
        assertEquals(move, even.choose(copy));
        families.onWalked();
        assertEquals(MoveChooser.NONE, even.urgency(copy));
        assertEquals(MoveChooser.FILL, uneven.urgency(other));
    }
}
