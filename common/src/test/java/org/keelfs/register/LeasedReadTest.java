package org.keelfs.register;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;

import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.keelfs.model.SectorRun;

/** Under a valid lease the answer of one replica is enough. */
class LeasedReadTest {
    private static final SectorRun FIRST = new SectorRun(0, 1);
    private final TestReplicas three = new TestReplicas(3);
    private final ChunkSession session = three.open(5, ChunkGrant.Mode.WRITE);

    @BeforeEach
    void write() {
        var _ = three.write(session, FIRST, "a");
        three.sent.clear();
    }

    private ReadOutcome read(ReadRound.FirstAsked first, ReadRound.ReadLease lease) {
        return three.run(
                new ReadRound(
                        session, FIRST, three.set().nodes(), first, lease, TestReplicas.times()));
    }

    @Test
    void aReadTakesOneRequest() {
        assertInstanceOf(ReadOutcome.Answered.class, read(ReadRound.FirstAsked.FEWEST, () -> true));
        assertEquals(List.of("n1 Read"), three.sent);
    }

    @Test
    void theLastReplicaIsEnough() {
        three.down(1, 2);
        assertInstanceOf(ReadOutcome.Answered.class, read(ReadRound.FirstAsked.FEWEST, () -> true));
    }

    @Test
    void probesOfSuspectNodesAreNotAwaited() {
        three.down(2, 3);
        assertInstanceOf(ReadOutcome.Answered.class, read(ReadRound.FirstAsked.ALL, () -> true));
    }

    @Test
    void aLeaseThatEndsBeforeTheAnswerIsReplacedByProbes() {
        var valid = new AtomicBoolean(true);
        assertInstanceOf(
                ReadOutcome.Answered.class,
                read(ReadRound.FirstAsked.FEWEST, () -> valid.getAndSet(false)));
        assertEquals(List.of("n1 Read", "n2 Probe", "n3 Probe"), three.sent);
    }

    @Test
    void aLeaseThatEndsBeforeTheAnswerNeedsAMajority() {
        three.down(2, 3);
        var valid = new AtomicBoolean(true);
        assertInstanceOf(
                QuorumLost.class, read(ReadRound.FirstAsked.FEWEST, () -> valid.getAndSet(false)));
    }

    @Test
    void anEpochThatTheSessionHasEndedNeedsAMajority() {
        three.down(2, 3);
        session.onStale(5);
        assertInstanceOf(QuorumLost.class, read(ReadRound.FirstAsked.FEWEST, () -> true));
    }
}
