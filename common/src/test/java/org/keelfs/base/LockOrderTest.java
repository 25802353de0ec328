package org.keelfs.base;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;

@SuppressWarnings("LockNotBeforeTry") // what is held when is the point
final class LockOrderTest {
    private final RankedLock lowFile = new RankedLock(WaitRank.FILE, 1);
    private final RankedLock highFile = new RankedLock(WaitRank.FILE, 2);
    private final RankedLock monitor = new RankedLock(WaitRank.MONITOR, 0);

    @Test
    void aThreadThatHoldsAnythingMustNotWaitForAnotherMount() {
        LockOrder.onAcquired(WaitRank.LEASE, 0);
        LockOrder.beforeWait(WaitRank.SERVER);
        var error =
                assertThrows(
                        AssertionError.class, () -> LockOrder.beforeWait(WaitRank.OTHER_MOUNT));
        LockOrder.onReleased(WaitRank.LEASE, 0);

        assertEquals(
                "lock order: a thread waits for OTHER_MOUNT while it holds LEASE",
                error.getMessage());
        LockOrder.beforeWait(WaitRank.OTHER_MOUNT);
    }

    @Test
    void theWrongOrderIsAnErrorAlthoughTheLockIsFree() {
        monitor.lock();
        assertThrows(AssertionError.class, lowFile::lock);
        assertThrows(AssertionError.class, new RankedLock(WaitRank.MONITOR, 0)::lock);
        monitor.unlock();
    }

    @Test
    void locksOfOneRankAreTakenByTheirNumbersAndReleasedInAnyOrder() {
        lowFile.lock();
        highFile.lock();
        lowFile.unlock();
        assertThrows(AssertionError.class, lowFile::lock);
        highFile.unlock();
        LockOrder.beforeWait(WaitRank.OTHER_MOUNT);
    }

    @Test
    void aHeldLockMayBeTakenAgainAndCountsUntilItsLastRelease() {
        lowFile.lock();
        highFile.lock();
        lowFile.lock();
        lowFile.unlock();
        highFile.unlock();
        assertThrows(AssertionError.class, () -> LockOrder.beforeWait(WaitRank.PAGES));
        lowFile.unlock();
    }

    @Test
    void aThreadThatDoesNotWaitMayTakeAnyLock() {
        monitor.lock();
        assertTrue(lowFile.tryLock());
        monitor.unlock();
        assertThrows(AssertionError.class, () -> LockOrder.beforeWait(WaitRank.PAGES));
        lowFile.unlock();
    }
}
