package org.keelfs.register;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;

import java.util.ArrayDeque;
import java.util.ArrayList;
import org.junit.jupiter.api.Test;
import org.keelfs.model.SectorRun;

/** A write changes st_blocks by what the replicas say that had all earlier writes. */
class AllocatedSectorsTest {
    private static final SectorRun FIRST = new SectorRun(0, 1);
    private final TestReplicas three = new TestReplicas(3);
    private final ChunkSession session = three.open(5, ChunkGrant.Mode.WRITE);

    private static int delta(WriteOutcome outcome) {
        return assertInstanceOf(WriteOutcome.Stored.class, outcome).allocatedDelta();
    }

    private WriteOutcome trim() {
        var timestamp = session.nextTimestamp();
        return three.run(new WriteRound(session, FIRST, timestamp, null, TestReplicas.times()));
    }

    @Test
    void anOverwriteAddsNothingAlthoughAReplicaMissedTheFirstWrite() {
        for (int absent = 1; absent <= 2; absent++) {
            var run = new SectorRun(absent, 1);
            three.down(absent);
            assertEquals(1, delta(three.write(session, run, "a")));
            three.down();
            assertEquals(0, delta(three.write(session, run, "b")));
        }
    }

    @Test
    void aSecondTrimFreesNothingAlthoughAReplicaMissedTheFirst() {
        assertEquals(1, delta(three.write(session, FIRST, "a")));
        three.down(1);
        assertEquals(-1, delta(trim()));
        three.down();
        assertEquals(0, delta(trim()));
    }

    /** Too few sectors are the worse error: tar(1) takes a file without any for a hole. */
    @Test
    void theAnswerToARepeatedWriteDoesNotOverruleAReplicaThatIsBehind() {
        three.down(1);
        assertEquals(0, delta(trim()));
        three.down(2, 3);
        var round = three.writeRound(session, FIRST, "a");
        var outcomes = new ArrayList<WriteOutcome>();
        var queue = new ArrayDeque<Runnable>();
        var effects = three.effects(round, outcomes, queue);
        round.start(0, effects);
        assertEquals(1, TestReplicas.allocated(three.node(2).ask(round.request())));
        three.down(3);
        assertEquals(1, delta(three.finish(round, outcomes, queue, effects)));
    }
}
