package org.keelfs.register;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.keelfs.register.TestReplicas.CHUNK;
import static org.keelfs.register.TestReplicas.FIRST;

import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.register.ChunkGrant.Mode;

/** Node 1 answers first, and says what is not true. The other two keep the chunk. */
class LyingReplicaTest {
    private static final long WRITTEN = 5;
    private static final long FRESH = 9;

    private final TestReplicas replicas = new TestReplicas(3);
    private Digest written = Digest.EMPTY;

    @BeforeEach
    void write() {
        var _ = replicas.write(replicas.open(WRITTEN, Mode.WRITE), FIRST, "a");
        written = replicas.node(2).state().digest();
    }

    /** Node 1 has no sector, and claims this seal and digest. */
    private void lie(long sealed, Digest digest) {
        var table = replicas.node(1).table;
        table.apply(new ReplicaRecord.Drop(CHUNK), 1);
        var state = new ReplicaState(ReplicaState.Status.LIVE, WRITTEN, sealed, digest);
        table.apply(new ReplicaRecord.State(CHUNK, state), 1);
        replicas.node(1).lies = true;
    }

    private SealOutcome seal(Hint hint) {
        var outcome = replicas.run(replicas.sealRound(replicas.grant(FRESH, Mode.READ), hint));
        assertEquals(written, replicas.node(2).state().digest());
        return outcome;
    }

    @Test
    void aSealAboveTheEpochIsNoVote() {
        lie(1L << 50, Digest.EMPTY);
        replicas.down(3);
        assertInstanceOf(QuorumLost.class, seal(null));
    }

    @Test
    void twoThatAgreeOutweighOneThatWasSealedLater() {
        lie(FRESH - 1, Digest.EMPTY);
        assertEquals(written, assertInstanceOf(SealOutcome.Sealed.class, seal(null)).digest());
    }

    @Test
    void theRecordedDigestDecidesBetweenOneAndOne() {
        lie(FRESH - 1, Digest.EMPTY);
        replicas.down(3);
        var outcome = seal(new Hint(WRITTEN - 1, written));
        assertEquals(written, assertInstanceOf(SealOutcome.Sealed.class, outcome).digest());
    }

    @Test
    void timestampsThatDoNotGiveTheirDigestAreNotInstalled() {
        lie(FRESH - 1, new Digest(1, 2));
        replicas.down(3);
        assertInstanceOf(QuorumLost.class, seal(null));
    }

    @Test
    void aWriterHandsOverNoDigestThatItsReplicasDispute() {
        var session =
                ChunkSession.joined(
                        replicas.grant(WRITTEN, Mode.WRITE),
                        replicas.counters(),
                        new WholeChunk(CHUNK, WRITTEN, written, 1, 1));
        Timestamp timestamp = session.nextTimestamp();
        session.onWriteStarted(FIRST, timestamp, false);
        replicas.set().nodes().forEach(node -> session.onAcknowledged(node, FIRST, timestamp));
        session.onDigest(timestamp, SectorHash.of(FIRST, timestamp));
        session.onDigest(timestamp, Digest.EMPTY);
        session.onDigest(timestamp, Digest.EMPTY);
        assertNull(session.handOver().digest());
    }

    @Test
    void theWriterOfANewChunkComputesTheDigestItself() {
        var session =
                ChunkSession.created(replicas.grant(WRITTEN, Mode.WRITE), replicas.counters());
        var stamps = new StampMap();
        for (SectorRun run : List.of(new SectorRun(2, 3), FIRST)) {
            Timestamp timestamp = session.nextTimestamp();
            session.onWriteStarted(run, timestamp, false);
            session.onDigest(timestamp, Digest.EMPTY);
            stamps.put(run, timestamp, false);
        }
        for (StampRun stamp : stamps.runs()) {
            replicas.set()
                    .nodes()
                    .forEach(node -> session.onAcknowledged(node, stamp.run(), stamp.timestamp()));
        }
        assertEquals(stamps.digest(), session.handOver().digest());
    }
}
