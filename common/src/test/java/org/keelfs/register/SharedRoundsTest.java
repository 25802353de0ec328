package org.keelfs.register;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.keelfs.register.TestReplicas.CHUNK;
import static org.keelfs.register.TestReplicas.FIRST;
import static org.keelfs.register.TestReplicas.WHOLE;
import static org.keelfs.register.TestReplicas.n;
import static org.keelfs.register.TestReplicas.times;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.register.ChunkGrant.Mode;
import org.keelfs.register.TestReplicas.Bytes;

/** The rounds of R8 with damaged bytes and with holes. The rule is in {@link RegisterRulesTest}. */
class SharedRoundsTest {
    private static final long EPOCH = 5;

    /** Bytes whose tag is wrong. */
    private static final String WRONG = "wrong";

    private final TestReplicas three = new TestReplicas(3);
    private final ChunkSession session = three.open(EPOCH, Mode.SHARED);

    /** Null stores a hole. */
    private void store(SectorRun run, long counter, String value, int... nodes) {
        var bytes = value == null ? null : Bytes.of(value, run);
        var timestamp = new Timestamp(EPOCH, counter, 9);
        for (int node : nodes) {
            var write = new RegisterRequest.Write(CHUNK, EPOCH, run, timestamp, bytes);
            assertInstanceOf(RegisterReply.Stored.class, three.node(node).ask(write));
        }
    }

    /** No host catches a replica up, and the metadata server may be away when one is needed. */
    @Nested
    class SealsWithALateReplica {
        /** The majority is sealed before the third replica gets its PROMISE. */
        private ChunkSession sealBeforeTheThirdPromises(TestReplicas replicas, long epoch) {
            var grant = replicas.grant(epoch, Mode.SHARED);
            var round = replicas.sealRound(grant, null);
            var outcomes = new ArrayList<SealOutcome>();
            var queue = new ArrayDeque<Runnable>();
            var effects = replicas.effects(round, outcomes, queue);
            round.start(0, effects);
            Runnable late = queue.removeLast();
            while (outcomes.isEmpty()) {
                queue.remove().run();
            }
            late.run();
            assertInstanceOf(
                    SealOutcome.Sealed.class, replicas.finish(round, outcomes, queue, effects));
            return ChunkSession.joined(grant, replicas.counters(), null);
        }

        private WriteOutcome writeWithoutTheFirst(TestReplicas replicas, ChunkSession in) {
            replicas.down(1);
            return replicas.run(
                    new SharedWriteRound(in, FIRST, _ -> Bytes.of("new", FIRST), times()));
        }

        @Test
        void aNewChunkOutlivesTheLossOfAnEarlyReplica() {
            var fresh = new TestReplicas(3);
            fresh.createdEpoch = EPOCH;
            var opened = sealBeforeTheThirdPromises(fresh, EPOCH);
            assertInstanceOf(WriteOutcome.Stored.class, writeWithoutTheFirst(fresh, opened));
        }

        @Test
        void aWrittenChunkOutlivesTheLossOfAnEarlyReplica() {
            store(FIRST, 1, "a", 1, 2, 3);
            var later = sealBeforeTheThirdPromises(three, EPOCH + 1);
            assertInstanceOf(WriteOutcome.Stored.class, writeWithoutTheFirst(three, later));
        }

        @Test
        void aLateReplicaThatMissedAWriteGetsNoVote() {
            store(FIRST, 1, "a", 1, 2);
            var later = sealBeforeTheThirdPromises(three, EPOCH + 1);
            assertInstanceOf(QuorumLost.class, writeWithoutTheFirst(three, later));
        }
    }

    @Nested
    class ReadsWithWrongTags {
        private ReadOutcome read() {
            return three.run(
                    new SharedReadRound(
                            session,
                            FIRST,
                            three.set().nodes(),
                            value -> !WRONG.equals(TestReplicas.text(List.of(value))),
                            times()));
        }

        private ReadOutcome.Answered answered(String value) {
            var answered = assertInstanceOf(ReadOutcome.Answered.class, read());
            assertEquals(value, TestReplicas.text(answered.values()));
            return answered;
        }

        private String valueAt(int node) {
            return TestReplicas.text(three.node(node).table.values(CHUNK, FIRST));
        }

        @Test
        void anotherReplicaSendsTheBytesAndTheDamagedOneIsNamed() {
            store(FIRST, 1, WRONG, 1);
            store(FIRST, 1, "a", 2, 3);
            var answered = answered("a");
            assertEquals(n(2), answered.source());
            assertEquals(List.of(n(1)), answered.damaged());
        }

        @Test
        void aVersionThatOnlyADamagedReplicaHasIsNeitherAnsweredNorImposed() {
            store(FIRST, 1, "a", 1, 2, 3);
            store(FIRST, 2, WRONG, 1);
            var _ = answered("a");
            assertEquals("a", valueAt(2));
            assertEquals("a", valueAt(3));
        }

        @Test
        void thereIsNoSourceIfAllReplicasAreDamaged() {
            store(FIRST, 1, WRONG, 1, 2, 3);
            assertEquals(new ReadOutcome.NoSource(List.of(n(1), n(2), n(3))), read());
        }

        @Test
        void anOlderVersionDoesNotReplaceOneThatAMajorityHas() {
            store(FIRST, 1, "old", 1, 2, 3);
            store(FIRST, 2, WRONG, 1, 2);
            assertEquals(new ReadOutcome.NoSource(List.of(n(1), n(2))), read());
            assertEquals("old", valueAt(3));
        }

        @Test
        void theReadWaitsForASilentReplicaThatMayHaveTheRightBytes() {
            store(FIRST, 1, "old", 1, 2, 3);
            store(FIRST, 2, WRONG, 1);
            store(FIRST, 2, "new", 3);
            three.down(3);
            assertInstanceOf(QuorumLost.class, read());
            three.down();
            var _ = answered("new");
        }
    }

    @Nested
    class Maps {
        private static final SectorRun LATER = new SectorRun(4, 2);

        private ReadOutcome map(ChunkSession of, SectorRun range) {
            return three.run(new SharedMapRound(of, range, times()));
        }

        private List<SectorRun> runsWithBytes(SectorRun range) {
            var written = assertInstanceOf(ReadOutcome.Written.class, map(session, range));
            return written.stamps().stream().map(StampRun::run).toList();
        }

        @Test
        void theBytesOfEachReplicaOfAMajorityCountAndNothingIsImposed() {
            store(LATER, 1, "a", 1);
            store(FIRST, 2, "b", 2);
            three.sent.clear();
            assertEquals(List.of(FIRST, LATER), runsWithBytes(WHOLE));
            assertEquals(List.of("n1 Stamps", "n2 Stamps", "n3 Stamps"), three.sent);
            assertEquals(List.of(LATER), runsWithBytes(new SectorRun(2, 6)));
        }

        /** A read of another majority could still answer with the bytes. */
        @Test
        void aTrimmedSectorIsAHoleOnlyIfNoReplicaOfTheMajorityHasBytes() {
            store(FIRST, 1, "a", 1, 2, 3);
            store(FIRST, 2, null, 1);
            assertEquals(List.of(FIRST), runsWithBytes(WHOLE));
            store(FIRST, 2, null, 2);
            three.down(3);
            assertEquals(List.of(), runsWithBytes(WHOLE));
        }

        @Test
        void oneReplicaIsNotEnough() {
            three.down(2, 3);
            assertEquals(new QuorumLost(List.of(n(2), n(3))), map(session, WHOLE));
        }

        @Test
        void aReplicaOfAnOlderSealDoesNotCount() {
            three.down(3);
            var later = three.open(EPOCH + 1, Mode.SHARED);
            three.down(1);
            assertInstanceOf(QuorumLost.class, map(later, WHOLE));
        }

        @Test
        void aLaterEpochEndsTheRoundAndTheSession() {
            var _ = three.open(EPOCH + 1, Mode.SHARED);
            assertEquals(new StaleEpoch(EPOCH + 1), map(session, WHOLE));
            assertEquals(EPOCH + 1, session.stale());
        }
    }
}
