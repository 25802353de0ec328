package org.keelfs.register;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SessionId;

/** The seal of a move, from nodes 1 to 3 to nodes 2 to 4. No replica accepts the hint. */
final class MoveSealTest {
    private final TestReplicas four = new TestReplicas(4);

    @BeforeEach
    void writeWithoutTheFourth() {
        four.down(4);
        var _ = four.write(four.open(5, ChunkGrant.Mode.WRITE), TestReplicas.FIRST, "a");
        four.down();
        four.sent.clear();
    }

    private static ReplicaSet threeFrom(int first) {
        return new ReplicaSet(IntStream.range(first, first + 3).mapToObj(TestReplicas::n).toList());
    }

    private SealRound move() {
        var grant =
                new ChunkGrant(
                        TestReplicas.CHUNK,
                        6,
                        threeFrom(2),
                        TestReplicas.WHOLE,
                        ChunkGrant.Mode.READ,
                        new SessionId(7));
        return new SealRound(
                new SealPlan(
                        grant,
                        threeFrom(1),
                        new Hint(4, four.node(1).state().digest()),
                        TestReplicas.times()));
    }

    private void assertMoved() {
        for (int node = 2; node <= 4; node++) {
            assertEquals(
                    ReplicaState.sealedIn(6, four.node(1).state().digest()),
                    four.node(node).state());
        }
    }

    @Test
    void aCompleteCopyNeedsOnlyPromisesAndInstalls() {
        assertTrue(four.node(4).fill(four.node(1)));
        assertInstanceOf(SealOutcome.Sealed.class, four.run(move()));
        assertMoved();
        assertEquals(6, four.sent.size(), four.sent::toString);
    }

    @Test
    void anIncompleteCopyGetsTheRest() {
        assertInstanceOf(SealOutcome.Sealed.class, four.run(move()));
        assertMoved();
        assertEquals(1, four.node(4).sectorsInstalled());
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aLateReplicaReplacesTheOnlySourceWhenThatFallsSilent(boolean hasSentTimestamps) {
        var three = new TestReplicas(3);
        three.down(2);
        var _ = three.write(three.open(5, ChunkGrant.Mode.WRITE), TestReplicas.FIRST, "a");
        var grant = three.grant(6, ChunkGrant.Mode.READ);
        var round = new SealRound(new SealPlan(grant, three.set(), null, TestReplicas.times()));
        var outcomes = new ArrayList<SealOutcome>();
        var queue = new ArrayDeque<Runnable>();
        var effects = three.effects(round, outcomes, queue);
        three.down(1);
        round.start(0, effects);
        queue.removeFirst().run();
        queue.removeFirst().run();
        three.down(hasSentTimestamps ? new int[] {1} : new int[] {1, 3});
        round.onTick(round.nextDeadlineNs(), effects);
        three.down(1, 3);
        if (hasSentTimestamps) {
            var _ = queue.removeFirst(); // The INSTALL of the source is lost.
        }
        while (!queue.isEmpty()) {
            queue.removeFirst().run();
        }
        three.down(3);
        assertInstanceOf(SealOutcome.Sealed.class, three.finish(round, outcomes, queue, effects));
        assertEquals(three.node(1).state(), three.node(2).state());
        assertEquals(1, three.node(2).sectorsInstalled());
    }

    @Test
    void aMemberThatPromisesLateIsSealedToo() {
        var round = move();
        var outcomes = new ArrayList<SealOutcome>();
        var queue = new ArrayDeque<Runnable>();
        var effects = four.effects(round, outcomes, queue);
        round.start(0, effects);
        var _ = queue.removeLast();
        assertInstanceOf(SealOutcome.Sealed.class, four.finish(round, outcomes, queue, effects));
        assertMoved();
    }
}
