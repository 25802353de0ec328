package org.keelfs.register;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.register.TestReplicas.CHUNK;
import static org.keelfs.register.TestReplicas.FIRST;
import static org.keelfs.register.TestReplicas.WHOLE;
import static org.keelfs.register.TestReplicas.n;
import static org.keelfs.register.TestReplicas.promise;
import static org.keelfs.register.TestReplicas.readRequest;
import static org.keelfs.register.TestReplicas.times;
import static org.keelfs.register.TestReplicas.write;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.keelfs.base.InvariantViolation;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.register.ChunkGrant.Mode;
import org.keelfs.register.RegisterReply.Refused;
import org.keelfs.register.RegisterReply.Stale;
import org.keelfs.register.RegisterReply.Unsealed;
import org.keelfs.register.TestReplicas.Bytes;

/**
 * One test or more for each rule of DESIGN, by its number; R7 and R9 are in replicaset, R11 in
 * {@link DroppedChunkTest}.
 */
class RegisterRulesTest {
    private final TestReplicas three = new TestReplicas(3);

    @Test
    void r1NoReadIsAnsweredByAReplicaThatIsNotSealed() {
        var _ = three.node(1).ask(promise(5));
        assertEquals(new Unsealed(0), three.node(1).ask(readRequest(5)));
    }

    /** Mounts that take turns with a chunk end each epoch within milliseconds. */
    @Test
    void r9ANodeThatJoinsCopiesFromWhateverEpochThereIs() {
        var _ = three.write(three.open(5, Mode.WRITE), FIRST, "a");
        var promised = three.node(1).ask(promise(9));
        var stamps = three.node(1).ask(new RegisterRequest.Stamps(CHUNK, 0, FIRST));
        assertInstanceOf(RegisterReply.StampsAnswer.class, stamps);
        var values = three.node(1).ask(new RegisterRequest.Fetch(CHUNK, 0, FIRST));
        assertInstanceOf(RegisterReply.Values.class, values);
        assertEquals(promised, three.node(1).ask(promise(9)), "nothing is promised for it");
        assertEquals(new Stale(9), three.node(1).ask(readRequest(0)));
    }

    @Test
    void aRepairTakesThePlaceOfItsOwnTimestampAndOfNoOther() {
        var session = three.open(5, Mode.WRITE);
        var _ = three.write(session, FIRST, "a");
        Timestamp written = valueAt(1).timestamp();
        var digest = three.node(1).ask(promise(5));
        var newer = new Timestamp(5, written.counter() + 1, written.session());
        var older = new Timestamp(5, written.counter() - 1, written.session());
        for (Timestamp timestamp : List.of(older, written)) {
            var bytes = Bytes.of("b", FIRST);
            var repair = new RegisterRequest.Write(CHUNK, 5, FIRST, timestamp, bytes, true);
            assertEquals(0, TestReplicas.allocated(three.node(1).ask(repair)));
            String wanted = timestamp.equals(written) ? "b" : "a";
            assertEquals(Bytes.of(wanted, FIRST), valueAt(1).payload());
        }
        assertEquals(digest, three.node(1).ask(promise(5)));
        assertEquals(written, valueAt(1).timestamp());
        assertEquals(0, TestReplicas.allocated(three.node(1).ask(write(5, newer, "c"))));
    }

    private ValueRun valueAt(int node) {
        return ((RegisterReply.Values) three.node(node).ask(readRequest(5))).values().getFirst();
    }

    @Test
    void r2AFreshEpochFencesTheOldOne() {
        var old = three.open(5, Mode.WRITE);
        var _ = three.write(old, FIRST, "a");
        var _ = three.open(6, Mode.READ);
        assertEquals(new StaleEpoch(6), three.write(old, FIRST, "b"));
        assertEquals(6, old.stale());
        assertEquals("a", three.read(three.open(7, Mode.READ), 0));
    }

    @Test
    void r3ASealerThatStartsOverInTheSameEpochSaysThatItLostItsState() {
        var session = three.open(5, Mode.WRITE);
        var _ = three.write(session, FIRST, "a");
        var again = three.run(three.sealRound(three.grant(5, Mode.WRITE), null));
        assertInstanceOf(SealOutcome.SealedByAnother.class, again);
    }

    @Test
    void r3TheHighestSealedEpochWinsNotTheGreatestTimestamp() {
        var five = three.open(5, Mode.WRITE);
        three.down(2, 3);
        assertInstanceOf(QuorumLost.class, three.write(five, FIRST, "lost")); // on n1 only
        three.down(1);
        var _ = three.open(6, Mode.READ);
        three.down(3);
        assertNull(three.read(three.open(7, Mode.READ), 0));
        assertEquals(7, three.node(1).state().sealed()); // INSTALL went downwards
    }

    @Nested
    class R4 {
        @Test
        void aCleanHolderHandsOverADigestThatSealsInOneRound() {
            var session = three.open(5, Mode.WRITE);
            var _ = three.write(session, FIRST, "a");
            var whole = session.handOver();
            assertEquals(promised(5), new RegisterReply.Promised(whole.epoch(), whole.digest()));
            three.sent.clear();
            var next = three.open(6, Mode.READ, new Hint(whole.epoch(), whole.digest()));
            assertEquals(List.of("n1 Promise", "n2 Promise", "n3 Promise"), three.sent);
            assertEquals("a", three.read(next, 0));
        }

        private RegisterReply promised(long epoch) {
            return three.node(1).ask(promise(epoch));
        }

        @Test
        void readersGoOnInTheEpochOfAWriterThatLeft() {
            var session = three.open(5, Mode.WRITE);
            var _ = three.write(session, FIRST, "a");
            assertEquals(5, session.handOver().epoch());
            var reader = ChunkSession.joined(three.grant(5, Mode.READ), three.counters(), null);
            for (int down = 1; down <= 3; down++) {
                three.down(down);
                assertEquals("a", three.read(reader, 0));
            }
        }

        @Test
        void theNextWriterGoesOnInTheSameEpochAboveTheLastTimestamp() {
            var session = three.open(5, Mode.WRITE);
            var _ = three.write(session, FIRST, "a");
            var whole = session.handOver();
            var next = ChunkSession.joined(three.grant(5, Mode.WRITE), new CounterSource(), whole);
            assertTrue(next.nextTimestamp().counter() > whole.counter());
            var _ = three.write(next, FIRST, "b");
            assertEquals("b", three.read(next, 0));
            assertEquals(2, next.handOver().sectors());
        }

        @Test
        void theDigestOfAWriteBesideAnotherIsNotKnown() {
            var session = three.open(5, Mode.WRITE);
            var first = three.writeRound(session, FIRST, "a");
            var second = three.writeRound(session, new SectorRun(1, 1), "b");
            var outcomes = new ArrayList<WriteOutcome>();
            var queue = new ArrayDeque<Runnable>();
            var effects = three.effects(first, outcomes, queue);
            first.start(0, effects);
            var _ = three.run(second);
            assertNull(session.handOver());
            var _ = three.finish(first, outcomes, queue, effects);
            assertNull(session.handOver().digest());
            var _ = three.write(session, FIRST, "c");
            assertNotNull(session.handOver().digest());
        }

        @Test
        void withAWriteInDoubtNothingIsHandedOver() {
            var session = three.open(5, Mode.WRITE);
            three.down(2, 3);
            assertInstanceOf(QuorumLost.class, three.write(session, FIRST, "a"));
            three.down();
            assertTrue(session.inDoubt());
            assertNull(session.handOver());
        }

        @Test
        void nothingIsHandedOverIfAReplicaMissedARun() {
            var session = three.open(5, Mode.WRITE);
            three.down(1);
            var _ = three.write(session, FIRST, "a");
            assertNull(session.handOver());
        }

        @Test
        void onlyAWriterHandsOver() {
            assertNull(three.open(5, Mode.SHARED).handOver());
            assertNull(three.open(6, Mode.READ).handOver());
        }

        @Test
        void aHintOfAnotherDigestSealsNothing() {
            var _ = three.open(5, Mode.WRITE);
            var hint = new Hint(5, new Digest(1, 1));
            var reply = three.node(1).ask(new RegisterRequest.Promise(CHUNK, 6, hint));
            assertEquals(new RegisterReply.Promised(5, Digest.EMPTY), reply);
        }
    }

    @Nested
    class R5 {
        @Test
        void aWriteIsStoredAtAMajorityAndTheMissedRunIsReadElsewhere() {
            var session = three.open(5, Mode.WRITE);
            three.down(1);
            var stored =
                    assertInstanceOf(WriteOutcome.Stored.class, three.write(session, FIRST, "a"));
            assertEquals(List.of(n(2), n(3)), stored.acknowledged());
            assertEquals(List.of(n(1)), stored.missing());
            assertEquals(1, stored.allocatedDelta());
            three.down();
            assertFalse(session.readable(n(1), FIRST));
            assertEquals("a", three.read(session, 0));
        }

        @Test
        void aMissedRunIsForgottenOnlyAtAnOkToIt() {
            var session = three.open(5, Mode.WRITE);
            three.down(3);
            var first = three.writeRound(session, FIRST, "a");
            assertInstanceOf(WriteOutcome.Stored.class, three.run(first));
            three.down();
            var _ = three.write(session, new SectorRun(1, 1), "b");
            assertFalse(session.readable(n(3), FIRST));
            session.onAcknowledged(n(3), FIRST, first.request().timestamp());
            assertTrue(session.readable(n(3), FIRST));
        }

        @Test
        void aValueInDoubtIsNotShownBeforeItIsStored() {
            var session = three.open(5, Mode.WRITE);
            three.down(2, 3);
            var round = three.writeRound(session, FIRST, "a");
            var outcomes = new ArrayList<WriteOutcome>();
            var queue = new ArrayDeque<Runnable>();
            var effects = three.effects(round, outcomes, queue);
            round.start(0, effects);
            assertInstanceOf(QuorumLost.class, three.finish(round, outcomes, queue, effects));
            three.down();
            assertInstanceOf(ReadPlan.Settle.class, session.readPlan(FIRST));
            outcomes.clear();
            round.resume(new RoundTimes(10, 5_000), 1_000, effects);
            assertInstanceOf(
                    WriteOutcome.Stored.class, three.finish(round, outcomes, queue, effects));
            assertEquals("a", three.read(session, 0));
        }

        @Test
        void aWriteThatStartsDuringAReadIsNotShownUnsettled() {
            var session = three.open(5, Mode.WRITE);
            var round =
                    new ReadRound(
                            session,
                            FIRST,
                            List.of(n(1)),
                            ReadRound.FirstAsked.ALL,
                            () -> true,
                            times());
            var outcomes = new ArrayList<ReadOutcome>();
            var queue = new ArrayDeque<Runnable>();
            var effects = three.effects(round, outcomes, queue);
            round.start(0, effects);
            session.onWriteStarted(FIRST, session.nextTimestamp(), false);
            assertInstanceOf(
                    ReadOutcome.InDoubt.class, three.finish(round, outcomes, queue, effects));
        }

        @Test
        void tooManyMissedRunsMakeAReplicaLag() {
            var session = three.open(5, Mode.WRITE);
            three.down(3);
            for (int i = 0; i < 2 * ChunkSession.MISSED_RUNS_MAX + 4; i++) {
                session.onWriteStarted(new SectorRun(2 * i, 1), session.nextTimestamp(), false);
                var last = new Timestamp(5, Long.MAX_VALUE, 0);
                session.onAcknowledged(n(1), new SectorRun(2 * i, 1), last);
                session.onAcknowledged(n(2), new SectorRun(2 * i, 1), last);
                session.onSettled(new SectorRun(2 * i, 1), last);
                session.invariants();
            }
            assertTrue(session.lagging(n(3)));
            assertFalse(session.needsFreshEpoch());
        }
    }

    /** A read asks as few replicas as it needs, and still counts a majority. */
    @Nested
    class ReadsOfAMajority {
        private final ChunkSession session = three.open(5, Mode.WRITE);

        private List<String> sentByARead() {
            var _ = three.write(session, FIRST, "a");
            three.sent.clear();
            assertEquals("a", three.read(session, 0));
            return three.sent;
        }

        private ReadOutcome read() {
            return three.run(
                    new ReadRound(
                            session,
                            FIRST,
                            three.set().nodes(),
                            ReadRound.FirstAsked.FEWEST,
                            ReadRound.ReadLease.NONE,
                            times()));
        }

        @Test
        void theThirdReplicaIsNotAsked() {
            assertEquals(List.of("n1 Read", "n2 Probe"), sentByARead());
        }

        @Test
        void theThirdReplicaVotesForASilentOne() {
            three.down(2);
            assertInstanceOf(ReadOutcome.Answered.class, read());
        }

        @Test
        void theThirdReplicaVotesAtOnceForOneThatRefuses() {
            three.node(2).damage();
            three.sent.clear();
            assertInstanceOf(ReadOutcome.Answered.class, read());
            assertEquals(List.of("n1 Read", "n2 Probe", "n3 Probe"), three.sent);
        }

        @Test
        void theSourceAloneIsNotEnough() {
            three.down(2, 3);
            assertEquals(new QuorumLost(List.of(n(2), n(3))), read());
        }

        @Test
        void aLaterEpochThatTheSourceMissedEndsTheRead() {
            three.down(1);
            var _ = three.open(6, Mode.WRITE);
            three.down();
            assertEquals(new StaleEpoch(6), read());
        }
    }

    @Test
    void r6TheSameWriteAgainStoresOnceAndOtherBytesNeedANewTimestamp() {
        var session = three.open(5, Mode.WRITE);
        var round = three.writeRound(session, FIRST, "a");
        var _ = three.run(round);
        int records = three.node(1).log.size();
        assertEquals(0, TestReplicas.allocated(three.node(1).ask(round.request())));
        assertEquals(records, three.node(1).log.size());
        var foreign = new Timestamp(4, 1, 7);
        assertThrows(
                InvariantViolation.class,
                () -> new WriteRound(session, FIRST, foreign, Bytes.of("b", FIRST), times()));
    }

    /** A file whose sectors are not counted is taken for a hole by tar(1). */
    @Test
    void sectorsCountAlthoughTheFirstAnswerOfANodeWasLost() {
        var round = three.writeRound(three.open(5, Mode.WRITE), FIRST, "a");
        assertEquals(1, TestReplicas.allocated(three.node(1).ask(round.request())));
        var stored = assertInstanceOf(WriteOutcome.Stored.class, three.run(round));
        assertEquals(1, stored.allocatedDelta());
    }

    @Nested
    class R8 {
        @Test
        void aSharedWriteTakesACounterAboveAnySeen() {
            var session = three.open(5, Mode.SHARED);
            var high = new Timestamp(5, 40, 9);
            var _ = three.node(2).ask(write(5, high, "other"));
            three.down(1);
            var stored =
                    assertInstanceOf(
                            WriteOutcome.Stored.class,
                            three.run(
                                    new SharedWriteRound(
                                            session, FIRST, _ -> Bytes.of("a", FIRST), times())));
            assertTrue(stored.timestamp().isAfter(high));
        }

        @Test
        void aReadThatSawTwoTimestampsImposesTheGreaterBeforeItAnswers() {
            var session = three.open(5, Mode.SHARED);
            var timestamp = new Timestamp(5, 1, 9);
            var _ = three.node(2).ask(write(5, timestamp, "a"));
            three.down(3);
            var outcome =
                    assertInstanceOf(
                            ReadOutcome.Answered.class,
                            three.run(
                                    new SharedReadRound(
                                            session,
                                            FIRST,
                                            three.set().nodes(),
                                            _ -> true,
                                            times())));
            assertEquals("a", TestReplicas.text(outcome.values()));
            assertEquals(
                    timestamp, three.node(1).table.stamps(CHUNK, FIRST).getFirst().timestamp());
        }

        /** Who reads bytes that fail their tag avoids this one. */
        @Test
        void aReadNamesWhoSentTheBytesNotWhoSentTimestamps() {
            var session = three.open(5, Mode.SHARED);
            var value = write(5, new Timestamp(5, 1, 9), "a");
            for (int number = 1; number <= 3; number++) {
                var _ = three.node(number).ask(value);
            }
            for (int first = 1; first <= 3; first++) {
                var order = new ArrayList<>(three.set().nodes());
                Collections.swap(order, 0, first - 1);
                var outcome =
                        assertInstanceOf(
                                ReadOutcome.Answered.class,
                                three.run(
                                        new SharedReadRound(
                                                session, FIRST, order, _ -> true, times())));
                assertEquals(TestReplicas.n(first), outcome.source());
            }
        }

        @Test
        void aReplicaOfAnOlderSealDoesNotCount() {
            three.down(3);
            var session = three.open(5, Mode.SHARED);
            three.down(1);
            var outcome =
                    three.run(
                            new SharedReadRound(
                                    session, FIRST, three.set().nodes(), _ -> true, times()));
            assertInstanceOf(QuorumLost.class, outcome);
        }

        @Test
        void aPlainWriteInSharedModeIsABug() {
            var session = three.open(5, Mode.SHARED);
            assertThrows(InvariantViolation.class, () -> three.writeRound(session, FIRST, "a"));
        }
    }

    @Test
    void r10AndR3AnEpochThatIsNoLongerCurrentIsRefusedByTheNodes() {
        var _ = three.open(6, Mode.WRITE);
        var late = three.run(three.sealRound(three.grant(5, Mode.WRITE), null));
        assertEquals(new StaleEpoch(6), late);
    }

    @Nested
    class R12 {
        @Test
        void aDamagedCopyDoesNotVoteAndTakesOnlyALaterInstall() {
            var session = three.open(5, Mode.WRITE);
            var _ = three.write(session, FIRST, "a");
            three.node(1).damage();
            var damaged = new Refused(RegisterReply.Reason.DAMAGED);
            assertEquals(damaged, three.node(1).ask(promise(6)));
            assertEquals(damaged, three.node(1).ask(readRequest(5)));
            var same = new RegisterRequest.Install(CHUNK, 5, List.of(), Digest.EMPTY);
            assertEquals(damaged, three.node(1).ask(same));
            three.down(2); // n1 has no vote: no majority
            var outcome = three.run(three.sealRound(three.grant(6, Mode.READ), null));
            assertInstanceOf(QuorumLost.class, outcome);
        }

        /** A power cut or a bad disk between its promise and its timestamps. */
        @Test
        void aSourceThatLosesItsCopyDuringTheSealIsNoSourceAnyMore() {
            var _ = three.write(three.open(5, Mode.WRITE), FIRST, "a");
            three.down(3);
            three.node(3).damage(); // is brought to the contents, for which the sources are asked
            var round = three.sealRound(three.grant(6, Mode.READ), null);
            var outcomes = new ArrayList<SealOutcome>();
            var queue = new ArrayDeque<Runnable>();
            var effects = three.effects(round, outcomes, queue);
            round.start(0, effects);
            queue.poll().run();
            queue.poll().run();
            three.down();
            three.node(1).damage();
            var opened = three.finish(round, outcomes, queue, effects);
            assertInstanceOf(SealOutcome.Sealed.class, opened);
            assertEquals("a", three.read(three.open(7, Mode.READ), 0));
        }

        @Test
        void aDamagedCopyIsInstalledFromEmptyByALaterSeal() {
            var session = three.open(5, Mode.WRITE);
            var _ = three.write(session, FIRST, "a");
            three.down(3);
            var _ = three.write(session, new SectorRun(3, 2), "b");
            three.down();
            three.node(1).damage();
            var six = three.open(6, Mode.READ);
            assertEquals("a", three.read(six, 0));
            assertEquals("b", three.read(six, 4));
        }
    }

    @Nested
    class Positions {
        @Test
        void anAnswerThatStoresNothingWaitsForWhatItRead() {
            var session = three.open(5, Mode.WRITE);
            var round = three.writeRound(session, FIRST, "a");
            var _ = three.run(round);
            var node = three.node(1);
            long written = node.log.size();
            assertInstanceOf(RegisterReply.Stored.class, node.ask(round.request()));
            assertEquals(written, node.lastReplyPosition);
            var _ = node.ask(readRequest(5));
            assertEquals(written, node.lastReplyPosition);
            var _ = node.ask(new RegisterRequest.Stamps(CHUNK, 5, WHOLE));
            assertEquals(written, node.lastReplyPosition);
        }

        @Test
        void aPromiseAndAStaleWaitForThePromise() {
            var node = three.node(1);
            var _ = node.ask(promise(6));
            assertEquals(1, node.lastReplyPosition);
            assertEquals(new Stale(6), node.ask(promise(5)));
            assertEquals(1, node.lastReplyPosition);
        }

        @Test
        void aPromiseSurvivesACrashThatTakesAllThatWasNotDurable() {
            var node = three.node(1);
            var _ = node.ask(promise(6));
            var recovered = new MemoryReplicaTable();
            for (int i = 0; i < node.lastReplyPosition; i++) {
                recovered.apply(node.log.get(i), i + 1);
            }
            assertEquals(6, recovered.state(CHUNK).promised());
        }
    }

    @Nested
    class Install {
        private final TestReplicas.Replica node = three.node(1);
        private final ValueRun fix =
                new ValueRun(FIRST, new Timestamp(3, 1, 7), Bytes.of("a", FIRST));
        private final Digest digest = SectorHash.of(FIRST, fix.timestamp());

        @Test
        void aWrongDigestChangesNothingAndDropsWhatWasStaged() {
            var _ = node.ask(new RegisterRequest.Stage(CHUNK, 5, List.of(fix)));
            var wrong = new RegisterRequest.Install(CHUNK, 5, List.of(), Digest.EMPTY);
            assertEquals(new Refused(RegisterReply.Reason.DIGEST_MISMATCH), node.ask(wrong));
            assertEquals(0, node.state().sealed());
            assertEquals(new RegisterReply.Applied(0), node.ask(wrong));
        }

        @Test
        void stagedFixesAreUnseenUntilTheInstall() {
            var _ = node.ask(new RegisterRequest.Stage(CHUNK, 5, List.of(fix)));
            assertEquals(
                    new RegisterReply.StampsAnswer(List.of(), 0, Digest.EMPTY),
                    node.ask(new RegisterRequest.Stamps(CHUNK, 5, WHOLE)));
            var install = new RegisterRequest.Install(CHUNK, 5, List.of(), digest);
            assertEquals(new RegisterReply.Applied(1), node.ask(install));
            assertEquals(new RegisterReply.Have(5, digest), node.ask(install));
        }

        @Test
        void aHigherPromiseDropsWhatWasStaged() {
            var _ = node.ask(new RegisterRequest.Stage(CHUNK, 5, List.of(fix)));
            var _ = node.ask(promise(6));
            assertEquals(List.of(), node.table.staged(CHUNK, 5));
        }

        @Test
        void goesDownwardsAndRemoves() {
            var five = new Timestamp(5, 1, 7);
            var _ = node.ask(write(5, five, "newer"), 5);
            var down = new RegisterRequest.Install(CHUNK, 6, List.of(fix), digest);
            assertEquals(new RegisterReply.Applied(0), node.ask(down));
            var gone =
                    new RegisterRequest.Install(
                            CHUNK,
                            7,
                            List.of(new ValueRun(FIRST, Timestamp.ZERO, null)),
                            Digest.EMPTY);
            assertEquals(new RegisterReply.Applied(-1), node.ask(gone));
        }
    }
}
