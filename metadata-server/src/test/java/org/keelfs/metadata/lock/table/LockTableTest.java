package org.keelfs.metadata.lock.table;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.keelfs.lease.LeaseMode;
import org.keelfs.lock.LockKind;
import org.keelfs.lock.LockOp;
import org.keelfs.lock.LockOwner;
import org.keelfs.lock.LockResult;
import org.keelfs.lock.LockResult.Status;
import org.keelfs.lock.LockTableConfig;
import org.keelfs.lock.RangeLock;
import org.keelfs.metadata.lease.table.LeaseEffects;
import org.keelfs.metadata.lease.table.LeaseNeed;
import org.keelfs.metadata.lease.table.LeaseState;
import org.keelfs.metadata.lease.table.LeaseTable;
import org.keelfs.metadata.lease.table.LeaseTableConfig;
import org.keelfs.model.InodeId;
import org.keelfs.model.Leasable;
import org.keelfs.model.SessionId;

final class LockTableTest {
    private static final long SECOND = 1_000_000_000L;
    private static final SessionId A = new SessionId(1);
    private static final SessionId B = new SessionId(2);
    private static final SessionId C = new SessionId(3);
    private static final InodeId FILE = new InodeId(10);
    private static final InodeId OTHER = new InodeId(11);

    static final LeaseTableConfig TIMES =
            new LeaseTableConfig(
                    30 * SECOND,
                    5 * SECOND,
                    30 * SECOND,
                    600 * SECOND,
                    5 * SECOND,
                    100_000,
                    1_000_000,
                    1L << 60);

    private final LeaseTable leases = new LeaseTable(TIMES, 0, () -> 0);
    private final LockTable table =
            new LockTable(LockTableConfig.forHeap(160 << 20), leases, id -> id);
    private final Recorder out = new Recorder();
    private long now = SECOND;
    private long sequence;

    /** Keeps effects as text. */
    static final class Recorder implements LockEffects, LeaseEffects {
        final List<String> log = new ArrayList<>();

        @Override
        public void recall(SessionId holder, Leasable locks, long generation, LeaseMode keep) {
            log.add("recall " + holder + " " + locks.inode());
        }

        @Override
        public void askAgain(SessionId session, InodeId inode) {
            log.add("again " + session + " " + inode);
        }

        @Override
        public void waitEnded(SessionId session, InodeId inode, long waiter, boolean granted) {
            log.add((granted ? "granted " : "refused ") + session + " " + waiter);
        }

        @Override
        public void granted(long token, List<LeaseState> leases) {
            log.add("lease " + token);
        }

        @Override
        public void refused(long token) {
            log.add("no lease " + token);
        }

        @Override
        public void evict(SessionId session, String why) {
            log.add("evict " + session);
        }

        List<String> take() {
            List<String> taken = List.copyOf(log);
            log.clear();
            return taken;
        }
    }

    @BeforeEach
    void open() {
        List.of(A, B, C).forEach(session -> leases.onOpen(session, now));
    }

    private List<String> after(long ns) {
        now += ns;
        leases.onTick(now, out);
        return out.take();
    }

    @AfterEach
    void lawsHold() {
        table.invariants();
    }

    private LockResult ask(SessionId session, InodeId inode, LockOp op) {
        return table.onRequest(session, ++sequence, inode, op, now, out);
    }

    private static RangeLock posix(SessionId session, long start, long end) {
        var owner = new LockOwner(session, LockKind.POSIX, 1);
        return new RangeLock(owner, true, start, end, 0);
    }

    private static RangeLock flock(SessionId session, boolean exclusive) {
        var owner = new LockOwner(session, LockKind.FLOCK, 1);
        return new RangeLock(owner, exclusive, 0, RangeLock.END_MAX, 0);
    }

    @CanIgnoreReturnValue
    private LockResult lock(RangeLock wanted, InodeId inode, boolean waits) {
        SessionId session = wanted.owner().session();
        return ask(session, inode, new LockOp.Lock(wanted, waits, session.value() * 100));
    }

    private void unlock(RangeLock held, InodeId inode) {
        LockOp op = new LockOp.Unlock(held.owner(), held.start(), held.end());
        assertEquals(Status.DONE, ask(held.owner().session(), inode, op).status());
    }

    /** Makes the server keep the locks of the inode: two sessions have used it. */
    private void share(InodeId inode) {
        ask(A, inode, new LockOp.Test(posix(A, 0, 0)));
        ask(B, inode, new LockOp.Test(posix(B, 0, 0)));
    }

    /** With a delegation it could upgrade the lock, and the suspended session would never know. */
    @Test
    void aSharedLockGetsNoDelegationWhileASessionIsSuspended() {
        leases.allowSuspension(C, 0);
        leases.onSuspended(C, 5, 5, 0, now, out);
        assertFalse(lock(flock(A, false), FILE, false).delegated());
        assertTrue(lock(flock(A, true), FILE, false).delegated());
    }

    @Nested
    final class Waits {
        @Test
        void whoWaitsGetsTheLockWhenItIsFree() {
            share(FILE);
            assertEquals(Status.DONE, lock(posix(A, 0, 9), FILE, true).status());
            assertEquals(Status.CONFLICT, lock(posix(B, 5, 5), FILE, false).status());
            assertEquals(Status.WAITING, lock(posix(B, 5, 5), FILE, true).status());
            out.take();
            unlock(posix(A, 0, 9), FILE);
            assertEquals(List.of("granted s2 200"), out.take());
            assertEquals(Status.DONE, lock(posix(B, 5, 5), FILE, true).status());
        }

        @Test
        void askingAgainTellsAgainWhoseLocksAreNeeded() {
            share(FILE);
            lock(posix(A, 0, 9), FILE, true);
            for (int i = 0; i < 2; i++) {
                assertTrue(leases.onRenew(A, 0, false, now, out));
                assertEquals(Status.WAITING, lock(posix(B, 5, 5), FILE, true).status());
                assertEquals(now + 35 * SECOND, leases.nextDeadlineNs());
            }
            assertEquals(List.of("evict s1"), after(35 * SECOND));
        }

        @Test
        void askingAgainGoesOnWaitingInTheSamePlace() {
            share(FILE);
            lock(posix(A, 0, 9), FILE, true);
            lock(posix(B, 0, 9), FILE, true);
            lock(posix(C, 0, 9), FILE, true);
            assertEquals(Status.WAITING, lock(posix(B, 0, 9), FILE, true).status());
            out.take();
            unlock(posix(A, 0, 9), FILE);
            assertEquals(List.of("granted s2 200"), out.take());
        }

        @Test
        void aCancelledWaitGetsNothing() {
            share(FILE);
            lock(posix(A, 0, 9), FILE, true);
            lock(posix(B, 0, 9), FILE, true);
            var cancel = new LockOp.Cancel(posix(B, 0, 9), 200);
            assertEquals(Status.CANCELLED, ask(B, FILE, cancel).status());
            out.take();
            unlock(posix(A, 0, 9), FILE);
            assertEquals(List.of(), out.take());
        }

        @Test
        void aCancelThatComesTooLateSaysSo() {
            share(FILE);
            lock(posix(A, 0, 9), FILE, true);
            lock(posix(B, 0, 9), FILE, true);
            unlock(posix(A, 0, 9), FILE);
            var cancel = new LockOp.Cancel(posix(B, 0, 9), 200);
            assertEquals(Status.DONE, ask(B, FILE, cancel).status());
        }

        @Test
        void theEndOfASessionGivesItsLocksAway() {
            share(FILE);
            lock(posix(A, 0, 9), FILE, true);
            lock(posix(C, 0, 9), FILE, true);
            lock(posix(B, 0, 9), FILE, true);
            out.take();
            table.onSessionEnd(C, out);
            table.onSessionEnd(A, out);
            assertEquals(List.of("granted s2 200"), out.take());
        }

        @Test
        void aConvertedFlockIsGivenUpFirst() {
            share(FILE);
            lock(flock(A, false), FILE, true);
            lock(flock(B, false), FILE, true);
            assertEquals(Status.WAITING, lock(flock(A, true), FILE, true).status());
            assertEquals(Status.DONE, lock(flock(B, true), FILE, true).status());
        }
    }

    /** A new process of a mount tells the server which locks it has taken over. */
    @Nested
    final class Takeovers {
        private void keep(SessionId session, List<RangeLock> locks) {
            assertEquals(Status.DONE, ask(session, FILE, new LockOp.Keep(locks)).status());
        }

        private static RangeLock shared(long start, long end) {
            return new RangeLock(posix(A, 0, 0).owner(), false, start, end, 0);
        }

        @Test
        void onlyTheLocksThatAreNotKeptGoToThoseWhoWait() {
            share(FILE);
            lock(posix(A, 0, 19), FILE, true);
            lock(posix(B, 0, 9), FILE, true);
            lock(posix(C, 10, 19), FILE, true);
            out.take();
            keep(A, List.of(posix(A, 0, 9)));
            assertEquals(List.of("granted s3 300"), out.take());
            assertEquals(List.of(posix(A, 0, 9), posix(C, 10, 19)), table.held(FILE));
        }

        @Test
        void theWaitsOfTheSessionEnd() {
            share(FILE);
            lock(posix(B, 0, 9), FILE, true);
            lock(posix(A, 0, 9), FILE, true);
            lock(posix(C, 0, 9), FILE, true);
            keep(A, List.of());
            unlock(posix(B, 0, 9), FILE);
            assertEquals(List.of(posix(C, 0, 9)), table.held(FILE));
        }

        @Test
        void noLockIsGainedOrMadeExclusive() {
            share(FILE);
            lock(posix(B, 0, 9), FILE, true);
            lock(shared(10, 19), FILE, true);
            keep(A, List.of(posix(A, 0, 9), posix(A, 10, 19), posix(A, 20, 29)));
            assertEquals(List.of(posix(B, 0, 9)), table.held(FILE));
        }

        @Test
        void aDelegationIsHandedOver() {
            assertTrue(lock(posix(A, 0, 9), FILE, true).delegated());
            keep(A, List.of(posix(A, 20, 29)));
            assertNull(table.delegatedTo(FILE));
            assertEquals(List.of(posix(A, 20, 29)), table.held(FILE));
        }

        @Test
        void theDelegationOfAnotherSessionIsLeftAlone() {
            assertTrue(lock(posix(B, 0, 9), FILE, true).delegated());
            keep(A, List.of(posix(A, 0, 9)));
            assertEquals(B, table.delegatedTo(FILE));
            assertEquals(List.of(), table.held(FILE));
            assertEquals(List.of(), out.take());
        }

        private List<RangeLock> holdManyRanges() {
            List<RangeLock> many =
                    LongStream.range(0, 2_000).mapToObj(i -> posix(A, 2 * i, 2 * i)).toList();
            assertTrue(lock(many.getFirst(), FILE, true).delegated());
            keep(A, many);
            return many;
        }

        @Test
        void thousandsOfExclusiveLocksCanBeKeptAsSharedOnes() {
            List<RangeLock> kept =
                    holdManyRanges().stream()
                            .map(held -> shared(held.start(), held.end()))
                            .toList();
            keep(A, kept);
            assertEquals(kept, table.held(FILE));
        }

        /** No mount lists overlapping ranges, each of which the table compares with all locks. */
        @Test
        void theComparisonsHaveALimit() {
            RangeLock held = holdManyRanges().getFirst();
            var kept = new ArrayList<>(Collections.nCopies(2_000, shared(0, RangeLock.END_MAX)));
            kept.add(held);
            keep(A, kept);
            assertEquals(List.of(), table.held(FILE));
        }
    }

    @Nested
    final class Deadlocks {
        @Test
        void aCycleOverTwoFilesAndSessionsIsRefused() {
            share(FILE);
            share(OTHER);
            lock(posix(A, 0, 9), FILE, true);
            lock(posix(B, 0, 9), OTHER, true);
            assertEquals(Status.WAITING, lock(posix(A, 0, 9), OTHER, true).status());
            assertEquals(Status.DEADLOCK, lock(posix(B, 0, 9), FILE, true).status());
        }

        @Test
        void aCycleOfThreeIsRefused() {
            share(FILE);
            lock(posix(A, 0, 0), FILE, true);
            lock(posix(B, 1, 1), FILE, true);
            lock(posix(C, 2, 2), FILE, true);
            assertEquals(Status.WAITING, lock(posix(A, 1, 1), FILE, true).status());
            assertEquals(Status.WAITING, lock(posix(B, 2, 2), FILE, true).status());
            assertEquals(Status.DEADLOCK, lock(posix(C, 0, 0), FILE, true).status());
        }

        @Test
        void flockWaitsForEver() {
            share(FILE);
            share(OTHER);
            lock(flock(A, true), FILE, true);
            lock(flock(B, true), OTHER, true);
            assertEquals(Status.WAITING, lock(flock(A, true), OTHER, true).status());
            assertEquals(Status.WAITING, lock(flock(B, true), FILE, true).status());
        }
    }

    @Nested
    final class Delegation {
        @Test
        void whoIsAloneGrantsItsLocksItself() {
            assertTrue(lock(posix(A, 0, 9), FILE, true).delegated());
            assertEquals(A, table.delegatedTo(FILE));
            assertEquals(List.of(), table.held(FILE));
        }

        @Test
        void anotherSessionsRequestCallsForAHandOver() {
            lock(posix(A, 0, 9), FILE, true);
            assertEquals(Status.RECALLING, lock(posix(B, 5, 5), FILE, true).status());
            assertEquals(List.of("recall s1 i10"), out.take());
            ask(A, FILE, new LockOp.HandOver(List.of(posix(A, 0, 9))));
            assertEquals(List.of("again s2 i10"), out.take());
            assertEquals(Status.WAITING, lock(posix(B, 5, 5), FILE, true).status());
            assertNull(table.delegatedTo(FILE));
        }

        @Test
        void neverMovesWithTheLeaseOfTheFile() {
            lock(posix(A, 0, 9), FILE, true);
            leases.onRequest(1, B, List.of(LeaseNeed.write(FILE)), now, out);
            assertEquals(List.of("lease 1"), out.take());
            assertEquals(A, table.delegatedTo(FILE));
            lock(posix(C, 0, 9), FILE, true);
            assertEquals(List.of("recall s1 i10"), out.take());
        }

        @Test
        void itsEndPutsNoCachedBytesInDoubt() {
            long certain = leases.certainSince();
            lock(posix(A, 0, 9), FILE, true);
            leases.onClose(A, now, out);
            table.onSessionEnd(A, out);
            assertEquals(certain, leases.certainSince());
            assertEquals(0, leases.leaseCount());
        }

        @Test
        void theOldestGoesBackWhenASessionHasTooMany() {
            int max = LockTableConfig.forHeap(160 << 20).delegationsMax();
            for (int i = 0; i < max; i++) {
                lock(posix(A, 0, 9), new InodeId(100 + i), true);
            }
            assertEquals(List.of(), out.take());
            lock(posix(A, 0, 9), new InodeId(50), true);
            lock(posix(A, 0, 9), new InodeId(51), true);
            assertEquals(List.of("recall s1 i100", "recall s1 i101"), out.take());
        }

        @Test
        void isNotGivenWhileSessionsTakeTurns() {
            lock(posix(A, 0, 9), FILE, true);
            lock(posix(B, 20, 29), FILE, true);
            ask(A, FILE, new LockOp.HandOver(List.of()));
            LockResult answer = lock(posix(B, 20, 29), FILE, true);
            assertEquals(new LockResult(Status.DONE, null, false), answer);
            now += LockTableConfig.forHeap(160 << 20).quietNs() + 1;
            ask(B, FILE, new LockOp.Test(posix(B, 0, 0)));
            now += LockTableConfig.forHeap(160 << 20).quietNs() + 1;
            assertTrue(lock(posix(B, 30, 39), FILE, true).delegated());
        }

        @Test
        void aHolderThatDoesNotHandOverIsStuck() {
            lock(posix(A, 0, 9), FILE, true);
            lock(posix(B, 0, 9), FILE, true);
            long stuckNs = now + TIMES.stallNs();
            while (now < stuckNs) {
                assertTrue(leases.onRenew(A, 0, false, now, out));
                assertFalse(after(SECOND).contains("evict s1"));
            }
            assertFalse(leases.isOpen(A));
            assertEquals(List.of("evict s1"), after(35 * SECOND));
            assertEquals(Status.RECALLING, lock(posix(B, 0, 9), FILE, true).status());
            leases.onEvicted(A, now, out);
            table.onSessionEnd(A, out);
            assertEquals(List.of("again s2 i10"), out.take());
            assertEquals(Status.DONE, lock(posix(B, 0, 9), FILE, true).status());
        }
    }

    @Nested
    final class LostMessages {
        @Test
        void aHolderThatNeverGotTheRecallIsNotStuck() {
            lock(posix(A, 0, 9), FILE, true);
            lock(posix(B, 0, 9), FILE, false);
            out.take();
            assertEquals(List.of("recall s1 i10"), after(TIMES.recallRepeatNs()));
            leases.onReconnect(A, now, out);
            assertEquals(List.of("recall s1 i10"), out.take());
            assertTrue(leases.onRenew(A, 0, false, now, out));
            ask(A, FILE, new LockOp.HandOver(List.of()));
            assertEquals(List.of("again s2 i10"), after(2 * TIMES.stallNs()));
            assertTrue(leases.isOpen(A));
        }

        @Test
        void aRequestSentAgainGetsTheSameAnswer() {
            share(FILE);
            lock(posix(A, 0, 9), FILE, true);
            unlock(posix(A, 0, 9), FILE);
            lock(posix(B, 0, 9), FILE, true);
            var op = new LockOp.Unlock(posix(A, 0, 9).owner(), 0, 9);
            LockResult again = table.onRequest(A, sequence - 1, FILE, op, now, out);
            assertEquals(Status.DONE, again.status());
        }

        @Test
        void aRequestThatComesTooLateHasNoEffect() {
            share(FILE);
            long late = ++sequence;
            unlock(posix(A, 0, 9), FILE);
            var op = new LockOp.Lock(posix(A, 0, 9), true, 1);
            assertEquals(Status.STALE, table.onRequest(A, late, FILE, op, now, out).status());
            assertEquals(List.of(), table.held(FILE));
        }

        @Test
        void neitherHasOneOfAForgottenInode() {
            share(FILE);
            long late = ++sequence;
            unlock(posix(A, 0, 9), FILE);
            now += 10 * LockTableConfig.forHeap(160 << 20).quietNs();
            table.onTick(now);
            assertEquals(0, table.inodeCount());
            var op = new LockOp.Lock(posix(A, 0, 9), true, 1);
            assertEquals(Status.STALE, table.onRequest(A, late, FILE, op, now, out).status());
            assertEquals(Status.DONE, lock(posix(A, 0, 9), FILE, true).status());
        }
    }

    @Nested
    final class Restart {
        @BeforeEach
        void restart() {
            List.of(A, B, C).forEach(session -> leases.onClose(session, now, out));
            leases.onRestart(Map.of(A, 30 * SECOND, B, 30 * SECOND), now);
        }

        private void endGrace() {
            List.of(A, B)
                    .forEach(session -> assertTrue(leases.onRenew(session, 0, true, now, out)));
        }

        private LockResult inGrace(SessionId session, LockOp op) {
            return ask(session, FILE, op);
        }

        @Test
        void noLimitRecallsADelegationBeforeItCanBeHandedOver() {
            assertEquals(Status.DONE, inGrace(A, new LockOp.Reclaim(List.of(), true)).status());
            for (int i = 0; i < TIMES.leasesPerSessionMax(); i++) {
                var _ = leases.onMade(A, new InodeId(1_000 + i), now, out);
            }
            assertEquals("recall s1 i1000", out.take().getFirst());
        }

        @Test
        void aLateReclaimIsLost() {
            endGrace();
            assertEquals(Status.LOST, ask(A, FILE, new LockOp.Reclaim(List.of(), true)).status());
        }

        @Test
        void nothingIsGrantedBeforeAllHaveReclaimed() {
            var op = new LockOp.Lock(posix(B, 0, 9), true, 1);
            assertEquals(Status.GRACE, inGrace(B, op).status());
            var reclaim = new LockOp.Reclaim(List.of(posix(A, 0, 9)), false);
            assertEquals(Status.DONE, inGrace(A, reclaim).status());
            endGrace();
            assertEquals(Status.CONFLICT, lock(posix(B, 0, 9), FILE, false).status());
        }

        @Test
        void aDelegationIsReclaimed() {
            var reclaim = new LockOp.Reclaim(List.of(), true);
            assertEquals(Status.DONE, inGrace(A, reclaim).status());
            endGrace();
            assertEquals(A, table.delegatedTo(FILE));
            assertEquals(Status.RECALLING, lock(posix(B, 0, 9), FILE, true).status());
        }

        @Test
        void whatContradictsAnotherIsLost() {
            inGrace(A, new LockOp.Reclaim(List.of(posix(A, 0, 9)), false));
            var reclaim = new LockOp.Reclaim(List.of(posix(B, 9, 9)), false);
            assertEquals(Status.LOST, inGrace(B, reclaim).status());
        }
    }
}
