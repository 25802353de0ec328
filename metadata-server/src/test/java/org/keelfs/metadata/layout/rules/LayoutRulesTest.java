package org.keelfs.metadata.layout.rules;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.keelfs.lease.LeaseMode;
import org.keelfs.metadata.layout.rules.RequestedChunk.Use;
import org.keelfs.metadata.lease.table.LeaseState;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SessionId;
import org.keelfs.register.WholeChunk;
import org.keelfs.schema.ChunkRow;

/** Rules R2, R3 and R8 of the design, one test each. */
class LayoutRulesTest {
    private static final LayoutRules RULES = new LayoutRules(LayoutRules.SEAL_TIMEOUT_NS);
    private static final SessionId A = new SessionId(1);
    private static final SessionId B = new SessionId(2);
    private static final InodeId FILE = new InodeId(9);
    private static final long EPOCH = 50;
    private static final long BEFORE = EPOCH - 1;
    private static final long AFTER = EPOCH + 1;
    private static final long NOW = 1_000_000_000_000L;

    private static ChunkRow chunk(long lastWriter, boolean opened) {
        var set = new ReplicaSet(List.of(new NodeId(1)));
        ChunkRow row =
                ChunkRow.created(new ChunkId(3), FILE, 0, 1, new byte[0], set, lastWriter)
                        .withEpoch(EPOCH);
        return opened ? row.withOpened() : row;
    }

    private static LayoutRules.Ask ask(
            SessionId session, LeaseMode mode, long since, long knownEpoch) {
        return ask(
                session,
                new LeaseState(FILE, mode, 7, since),
                mode == LeaseMode.WRITE,
                knownEpoch,
                false);
    }

    private static LayoutRules.Ask ask(
            SessionId session, LeaseState lease, boolean write, long knownEpoch, boolean newEpoch) {
        var use = write ? Use.CHANGE : Use.READ;
        var want = new RequestedChunk(FILE, 0, write, new byte[0], knownEpoch, newEpoch, use);
        return new LayoutRules.Ask(session, lease, want, null, 0, false);
    }

    private static LayoutDecision decide(@Nullable ChunkRow row, LayoutRules.Ask ask) {
        return RULES.decide(row, ask, null, false, NOW);
    }

    private static LayoutDecision whileSealed(
            SessionId sealer, boolean lives, long ageNs, LayoutRules.Ask ask) {
        var sealing = new Sealing(EPOCH, sealer, InodeId.ROOT, NOW - ageNs, null, 0);
        return RULES.decide(chunk(0, false), ask, sealing, lives, NOW);
    }

    /** A writer has handed the chunk over. */
    @Nested
    class Whole {
        private static final WholeChunk BEFORE_A =
                new WholeChunk(new ChunkId(3), EPOCH, null, 12, 100);

        private static LayoutDecision next(LeaseMode mode, WholeChunk before, long lastEviction) {
            var write = mode == LeaseMode.WRITE;
            var want = new RequestedChunk(FILE, 0, write, new byte[0], 0, false, Use.READ);
            var lease = new LeaseState(FILE, mode, 7, EPOCH + 5);
            return decide(
                    chunk(0, true),
                    new LayoutRules.Ask(A, lease, want, before, lastEviction, false));
        }

        @Test
        void theNextWriterTakesTheEpochOver() {
            var next = next(LeaseMode.WRITE, BEFORE_A, EPOCH - 1);
            assertEquals(LayoutDecision.TAKE_OVER, next);
            assertEquals(LayoutDecision.GO_ON, next(LeaseMode.READ, BEFORE_A, 0));
        }

        @Test
        void aSessionEvictedSinceThenMayStillReadInTheEpoch() {
            var next = next(LeaseMode.WRITE, BEFORE_A, EPOCH);
            assertEquals(LayoutDecision.FRESH, next);
        }

        @Test
        void whatWasHandedOverInAnotherEpochDoesNotCount() {
            var older = new WholeChunk(new ChunkId(3), EPOCH - 1, null, 12, 100);
            assertEquals(LayoutDecision.FRESH, next(LeaseMode.WRITE, older, 0));
        }
    }

    @Nested
    class Frozen {
        private static ChunkRow frozen(boolean opened) {
            return chunk(0, opened).withReferences(2);
        }

        private static LayoutRules.Ask ask(LeaseMode mode, boolean write, Use use) {
            var want = new RequestedChunk(FILE, 0, write, new byte[0], 0, false, use);
            return new LayoutRules.Ask(
                    A, new LeaseState(FILE, mode, 7, BEFORE), want, null, 0, false);
        }

        @Test
        void isReadInItsReadersEpochUnderAnyLease() {
            for (LeaseMode mode : List.of(LeaseMode.READ, LeaseMode.WRITE)) {
                var reads = ask(mode, false, Use.READ);
                assertEquals(LayoutDecision.GO_ON, decide(frozen(true), reads));
                assertEquals(LayoutDecision.FRESH, decide(frozen(false), reads));
                assertTrue(LayoutRules.asReader(frozen(true), reads), "no epoch of a writer");
            }
        }

        @Test
        void isCopiedForWhoWrites() {
            var writes = ask(LeaseMode.WRITE, true, Use.READ);
            var trims = ask(LeaseMode.WRITE, false, Use.CHANGE);
            assertEquals(LayoutDecision.COPY, decide(frozen(true), writes));
            assertEquals(LayoutDecision.COPY, decide(frozen(true), trims));
            assertEquals(LayoutDecision.COPY, decide(frozen(false), trims));
        }

        @Test
        void whatIsToBeFrozenGetsAnEpochOfReadersFromItsWriterToo() {
            var freezes = ask(LeaseMode.WRITE, false, Use.FREEZE);
            assertEquals(LayoutDecision.FRESH, decide(chunk(1, true), freezes));
            assertTrue(LayoutRules.asReader(chunk(1, true), freezes), "no epoch of a writer");
            assertEquals(LayoutDecision.GO_ON, decide(chunk(0, true), freezes));
        }

        @Test
        void withOneReferenceLeftItIsCopiedToo() {
            ChunkRow left = chunk(0, true).frozen().withReferences(1);
            assertEquals(LayoutDecision.COPY, decide(left, ask(LeaseMode.WRITE, true, Use.READ)));
            assertEquals(LayoutDecision.GO_ON, decide(left, ask(LeaseMode.WRITE, false, Use.READ)));
        }
    }

    /** The hosts of a shared device hold no lease. */
    @Nested
    class SharedDevices {
        private static final ChunkRow OPEN = chunk(ChunkRow.SHARED, true);
        private static final ChunkRow UNSEALED = chunk(ChunkRow.SHARED, false);
        private static final LayoutRules.Ask READS = host(A, false, 0, false);
        private static final LayoutRules.Ask WRITES = host(A, true, 0, false);

        private static LayoutRules.Ask host(
                SessionId session, boolean write, long knownEpoch, boolean newEpoch) {
            var want =
                    new RequestedChunk(
                            FILE, 0, write, new byte[0], knownEpoch, newEpoch, Use.SHARED);
            var none = new LeaseState(FILE, LeaseMode.NONE, 0, 0);
            return new LayoutRules.Ask(session, none, want, null, 0, false);
        }

        private static LayoutDecision whileBSeals(LayoutRules.Ask ask, boolean lives, long ageNs) {
            var sealing = new Sealing(EPOCH, B, FILE, NOW - ageNs, null, 0);
            return RULES.decide(UNSEALED, ask, sealing, lives, NOW);
        }

        @Test
        void onlyAWriteCreatesAChunk() {
            assertEquals(LayoutDecision.ABSENT, decide(null, READS));
            assertEquals(LayoutDecision.CREATE, decide(null, WRITES));
        }

        @Test
        void allHostsJoinAnOpenSharedEpoch() {
            assertEquals(LayoutDecision.GO_ON, decide(OPEN, READS));
            assertEquals(LayoutDecision.GO_ON, decide(OPEN, host(B, true, 0, false)));
        }

        @Test
        void noHostJoinsAnEpochOfReadersOrOfOneWriter() {
            assertEquals(LayoutDecision.FRESH, decide(chunk(0, true), READS));
            assertEquals(LayoutDecision.FRESH, decide(chunk(A.value(), true), WRITES));
        }

        @Test
        void aHostEndsOnlyTheEpochThatItNames() {
            assertEquals(LayoutDecision.FRESH, decide(OPEN, host(A, true, EPOCH, true)));
            assertEquals(LayoutDecision.GO_ON, decide(OPEN, host(A, true, BEFORE, true)));
            assertEquals(LayoutDecision.GO_ON, decide(OPEN, host(A, true, 0, true)));
        }

        @Test
        void aFrozenChunkIsCopiedUnlessAHostCanReadItAsItIs() {
            ChunkRow frozen = chunk(0, true).withReferences(2);
            assertEquals(LayoutDecision.GO_ON, decide(frozen, READS));
            assertEquals(LayoutDecision.COPY, decide(frozen, WRITES));
            assertEquals(LayoutDecision.COPY, decide(frozen, host(A, false, EPOCH, true)));
            assertEquals(LayoutDecision.COPY, decide(chunk(0, false).withReferences(2), READS));
        }

        /** A copy needs room on the nodes, and replaces the chunk that a backup knows. */
        @Test
        void aReadDoesNotCopyAFrozenChunkOfTheDeviceAlone() {
            ChunkRow left = chunk(0, true).frozen().withReferences(1);
            assertEquals(LayoutDecision.GO_ON, decide(left, READS));
            assertEquals(LayoutDecision.COPY, decide(left, WRITES));
        }

        @Test
        void hostsAndMountsWaitForTheSealerUntilItIsLost() {
            for (var ask : List.of(WRITES, ask(A, LeaseMode.READ, AFTER, 0))) {
                assertEquals(LayoutDecision.WAIT, whileBSeals(ask, true, 0));
                assertEquals(LayoutDecision.FRESH, whileBSeals(ask, false, 0));
                assertEquals(
                        LayoutDecision.FRESH, whileBSeals(ask, true, LayoutRules.SEAL_TIMEOUT_NS));
                assertEquals(LayoutDecision.FRESH, decide(UNSEALED, ask), "after a restart");
            }
        }

        @Test
        void aMountEndsAnOpenSharedEpochBeforeItReads() {
            assertEquals(LayoutDecision.FRESH, decide(OPEN, ask(A, LeaseMode.READ, AFTER, 0)));
        }

        @Test
        void leasesAreRecalledOnlyBeforeASharedEpochBegins() {
            var draws =
                    List.of(
                            LayoutDecision.CREATE,
                            LayoutDecision.COPY,
                            LayoutDecision.OVERLAY,
                            LayoutDecision.FRESH);
            for (LayoutDecision decision : LayoutDecision.values()) {
                assertEquals(
                        draws.contains(decision),
                        RULES.needsRecall(READS, decision),
                        decision.name());
                assertFalse(RULES.needsRecall(ask(A, LeaseMode.WRITE, AFTER, 0), decision));
            }
        }
    }

    @Test
    void whoSawAnEarlierEpochEndDoesNotEndThisOne() {
        var lease = new LeaseState(FILE, LeaseMode.READ, 7, BEFORE);
        var earlier = ask(A, lease, false, EPOCH - 1, true);
        assertEquals(LayoutDecision.GO_ON, decide(chunk(0, true), earlier));
        var same = ask(A, lease, false, EPOCH, true);
        assertEquals(LayoutDecision.FRESH, decide(chunk(0, true), same));
    }

    @Nested
    class WithoutAChunk {
        @Test
        void aReaderSeesZeros() {
            assertEquals(LayoutDecision.ABSENT, decide(null, ask(A, LeaseMode.READ, 0, 0)));
        }

        @Test
        void aWriterGetsOne() {
            assertEquals(LayoutDecision.CREATE, decide(null, ask(A, LeaseMode.WRITE, 0, 0)));
        }

        @Test
        void whoHoldsNoLeaseGetsNothing() {
            assertEquals(LayoutDecision.NO_LEASE, decide(null, ask(A, LeaseMode.NONE, 0, 0)));
            var wants = ask(A, ask(A, LeaseMode.READ, 0, 0).lease(), true, 0, false);
            assertEquals(LayoutDecision.NO_LEASE, decide(null, wants));
        }
    }

    @Nested
    class HandOvers {
        @Test
        void readersShareOneOpenEpoch() {
            assertEquals(
                    LayoutDecision.GO_ON, decide(chunk(0, true), ask(A, LeaseMode.READ, AFTER, 0)));
            assertEquals(
                    LayoutDecision.GO_ON, decide(chunk(0, true), ask(B, LeaseMode.READ, AFTER, 0)));
        }

        @Test
        void aReaderAfterAWriterDrawsAFreshOne() {
            assertEquals(
                    LayoutDecision.FRESH, decide(chunk(1, true), ask(B, LeaseMode.READ, AFTER, 0)));
        }

        @Test
        void aWriterAfterReadersDrawsAFreshOne() {
            assertEquals(
                    LayoutDecision.FRESH,
                    decide(chunk(0, true), ask(A, LeaseMode.WRITE, BEFORE, EPOCH)));
        }

        @Test
        void aWriterAfterAnotherDrawsAFreshOne() {
            assertEquals(
                    LayoutDecision.FRESH,
                    decide(chunk(1, true), ask(B, LeaseMode.WRITE, AFTER, EPOCH)));
        }

        @Test
        void aWriterThatHeldItsLeaseEverSinceGoesOn() {
            assertEquals(
                    LayoutDecision.GO_ON,
                    decide(chunk(1, true), ask(A, LeaseMode.WRITE, BEFORE, 0)));
        }

        @Test
        void aWriterThatCameBackGoesOnOnlyIfItKnowsWhatReplicasMissed() {
            assertEquals(
                    LayoutDecision.FRESH,
                    decide(chunk(1, true), ask(A, LeaseMode.WRITE, AFTER, 0)));
            assertEquals(
                    LayoutDecision.GO_ON,
                    decide(chunk(1, true), ask(A, LeaseMode.WRITE, AFTER, EPOCH)));
        }

        @Test
        void aWriterThatBecameAReaderGoesOnReading() {
            assertEquals(
                    LayoutDecision.GO_ON,
                    decide(chunk(1, true), ask(A, LeaseMode.READ, BEFORE, EPOCH)));
        }

        @Test
        void afterARestartOnlyAnEpochRecordedOpenGoesOn() {
            assertEquals(
                    LayoutDecision.FRESH,
                    decide(chunk(0, false), ask(A, LeaseMode.READ, AFTER, 0)));
            assertEquals(
                    LayoutDecision.FRESH,
                    decide(chunk(1, false), ask(A, LeaseMode.WRITE, AFTER, EPOCH)));
        }
    }

    @Nested
    class Seals {
        @Test
        void othersWaitForTheSealer() {
            assertEquals(
                    LayoutDecision.WAIT, whileSealed(A, true, 0, ask(B, LeaseMode.READ, AFTER, 0)));
        }

        @Test
        void aDeadSealersEpochIsGivenUp() {
            assertEquals(
                    LayoutDecision.FRESH,
                    whileSealed(A, false, 0, ask(B, LeaseMode.READ, AFTER, 0)));
        }

        @Test
        void aSealThatTakesTooLongIsGivenUp() {
            assertEquals(
                    LayoutDecision.FRESH,
                    whileSealed(
                            A,
                            true,
                            LayoutRules.SEAL_TIMEOUT_NS,
                            ask(B, LeaseMode.READ, AFTER, 0)));
        }

        @Test
        void theSealerGoesOnWithItsStateAndNeverWithout() {
            assertEquals(
                    LayoutDecision.CONTINUE_SEAL,
                    whileSealed(A, true, 0, ask(A, LeaseMode.READ, BEFORE, EPOCH)));
            assertEquals(
                    LayoutDecision.FRESH,
                    whileSealed(A, true, 0, ask(A, LeaseMode.READ, BEFORE, 0)));
        }

        @Test
        void whoMetANewerPromiseGetsAFreshEpochUnlessThereIsOneAlready() {
            LeaseState lease = new LeaseState(FILE, LeaseMode.READ, 7, AFTER);
            var met = ask(A, lease, false, EPOCH, true);
            assertEquals(LayoutDecision.FRESH, decide(chunk(0, true), met));
            var behind = ask(A, lease, false, BEFORE, true);
            assertEquals(LayoutDecision.GO_ON, decide(chunk(0, true), behind));
        }
    }
}
