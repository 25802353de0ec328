package org.keelfs.lease;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;
import org.keelfs.base.InvariantViolation;

/** Paper tests of the client's half (DESIGN, "Leases"). */
class LeaseHolderTest {
    private final LeaseHolder holder = new LeaseHolder();

    @Test
    void withoutAGrantNobodyMayUseIt() {
        assertFalse(holder.tryUse(LeaseMode.READ, false));
        assertFalse(holder.covers(LeaseMode.READ));
    }

    @Test
    void writeCoversReadButNotTheOtherWay() {
        assertTrue(holder.onGrant(LeaseMode.READ, 1));
        assertTrue(holder.covers(LeaseMode.READ));
        assertFalse(holder.covers(LeaseMode.WRITE));
        assertTrue(holder.onGrant(LeaseMode.WRITE, 2));
        assertTrue(holder.tryUse(LeaseMode.READ, false));
        assertTrue(holder.tryUse(LeaseMode.WRITE, false));
    }

    @Test
    void whileRecalledOnlyIoOfTheKernelIsServedAndThenNobody() {
        assertTrue(holder.onGrant(LeaseMode.WRITE, 1));
        assertTrue(holder.onRecall(1, LeaseMode.NONE));
        assertFalse(holder.tryUse(LeaseMode.WRITE, false));
        assertTrue(holder.tryUse(LeaseMode.READ, true));
        assertTrue(holder.tryUse(LeaseMode.WRITE, true));
        assertTrue(holder.tryLook(LeaseMode.READ));
        assertEquals(2, holder.ioWhileRecalled(), "a look leaves nothing in the kernel");
        holder.endUse(true);
        holder.endUse(true);
        holder.beginClosing();
        assertFalse(holder.tryUse(LeaseMode.READ, true));
        assertFalse(holder.tryLook(LeaseMode.READ));
        assertFalse(holder.isIdle());
        holder.endUse(true);
        assertTrue(holder.isIdle());
        assertTrue(holder.onReturned(1, LeaseMode.NONE, 0));
        assertEquals(LeaseMode.NONE, holder.mode());
    }

    /** The last server may have granted the rest to another mount, which reclaims it too. */
    @Test
    void afterASentReturnOnlyTheKeptModeIsReclaimed() {
        assertTrue(holder.onGrant(LeaseMode.WRITE, 1));
        assertTrue(holder.onRecall(1, LeaseMode.READ));
        holder.beginClosing();
        assertEquals(LeaseMode.WRITE, holder.toReclaim(), "the flush needs the lease");
        holder.onReturnSent(LeaseMode.READ);
        assertEquals(LeaseMode.READ, holder.toReclaim());
        assertTrue(holder.onReturned(1, LeaseMode.READ, 2));
        assertTrue(holder.onGrant(LeaseMode.WRITE, 3));
        assertEquals(LeaseMode.WRITE, holder.toReclaim());

        assertTrue(holder.onRecall(3, LeaseMode.NONE));
        holder.beginClosing();
        holder.onReturnSent(LeaseMode.NONE);
        assertEquals(LeaseMode.NONE, holder.toReclaim());
        holder.onLost();
        assertFalse(holder.endLostReturn(holder.returnNumber()));
        assertTrue(holder.onGrant(LeaseMode.WRITE, 4));
        assertEquals(LeaseMode.WRITE, holder.toReclaim());
    }

    @Test
    void aLeaseInUseIsNeverReturned() {
        assertTrue(holder.onGrant(LeaseMode.READ, 1));
        assertTrue(holder.tryUse(LeaseMode.READ, false));
        assertTrue(holder.onRecall(1, LeaseMode.NONE));
        holder.beginClosing();
        assertThrows(InvariantViolation.class, () -> holder.onReturned(1, LeaseMode.NONE, 0));
    }

    @Test
    void whatIsNotHeldGoesBackTooAndNobodyGetsItMeanwhile() {
        assertTrue(holder.onRecall(5, LeaseMode.NONE));
        assertFalse(holder.onGrant(LeaseMode.READ, 5), "asked for before the recall came");
        holder.beginClosing();
        assertTrue(holder.onReturned(5, LeaseMode.NONE, 0));
        assertFalse(holder.covers(LeaseMode.READ));
        assertTrue(holder.onGrant(LeaseMode.READ, 6));
    }

    @Test
    void anOldGrantThatComesLateChangesNothing() {
        assertTrue(holder.onGrant(LeaseMode.WRITE, 7));
        assertFalse(holder.onGrant(LeaseMode.READ, 6));
        assertTrue(holder.covers(LeaseMode.WRITE));
    }

    @Test
    void whatIsHeldGoesBackUnderTheNameOfAnUpgradeWhoseGrantWasLost() {
        assertTrue(holder.onGrant(LeaseMode.READ, 1));
        assertTrue(holder.onRecall(2, LeaseMode.NONE));
        holder.beginClosing();
        assertFalse(holder.onReturned(1, LeaseMode.WRITE, 2));
        assertTrue(holder.onReturned(2, LeaseMode.NONE, 0));
        assertEquals(LeaseMode.NONE, holder.mode());
    }

    @Test
    void aReturnThatCrossesARecallAnswersIt() {
        assertTrue(holder.onGrant(LeaseMode.WRITE, 1));
        assertTrue(holder.giveBack());
        assertFalse(holder.onRecall(1, LeaseMode.READ));
        assertFalse(holder.giveBack());
        holder.beginClosing();
        assertTrue(holder.onReturned(1, LeaseMode.NONE, 0));
        assertEquals(LeaseMode.NONE, holder.mode());
    }

    @Test
    void anInodeMadeHereIsRecalledOnlyAfterItsGrant() {
        holder.onMade();
        assertTrue(holder.tryUse(LeaseMode.WRITE, false));
        assertFalse(holder.onRecall(8, LeaseMode.NONE), "the grant was lost with a connection");
        assertFalse(holder.giveBack());
        assertTrue(holder.onGrant(LeaseMode.WRITE, 8));
        assertTrue(holder.onRecall(8, LeaseMode.NONE));
    }

    @Test
    void aRecallWaitsForCallsAndIoOfTheKernelGoesOnMeanwhile() {
        assertTrue(holder.onGrant(LeaseMode.WRITE, 1));
        assertTrue(holder.tryUse(LeaseMode.WRITE, false));
        assertTrue(holder.onRecall(1, LeaseMode.NONE));
        assertTrue(holder.tryUse(LeaseMode.READ, true));
        assertFalse(holder.isWithoutCalls());
        holder.endUse(false);
        assertTrue(holder.isWithoutCalls());
        assertFalse(holder.isIdle());
        holder.endUse(true);
        assertTrue(holder.isIdle());
        holder.invariants();
    }

    @Test
    void aRecallOfAnOlderGenerationIsNothingToDo() {
        assertTrue(holder.onGrant(LeaseMode.READ, 7));
        assertFalse(holder.onRecall(3, LeaseMode.NONE));
        assertTrue(holder.covers(LeaseMode.READ));
    }

    @Test
    void aDowngradeKeepsReadUnderItsNewGeneration() {
        assertTrue(holder.onGrant(LeaseMode.WRITE, 1));
        assertTrue(holder.onRecall(1, LeaseMode.READ));
        assertEquals(LeaseMode.READ, holder.keep());
        holder.beginClosing();
        assertTrue(holder.onReturned(1, LeaseMode.READ, 2));
        assertTrue(holder.covers(LeaseMode.READ));
        assertFalse(holder.covers(LeaseMode.WRITE));
    }

    @Test
    void aSecondRecallCanOnlyTakeMore() {
        assertTrue(holder.onGrant(LeaseMode.WRITE, 1));
        assertTrue(holder.onRecall(1, LeaseMode.READ));
        assertFalse(holder.onRecall(1, LeaseMode.NONE));
        assertEquals(LeaseMode.NONE, holder.keep());
        assertFalse(holder.onRecall(1, LeaseMode.READ));
        assertEquals(LeaseMode.NONE, holder.keep());
    }

    @Test
    void aLostSessionLeavesNothingAndItsUsersMayFinish() {
        assertTrue(holder.onGrant(LeaseMode.WRITE, 9));
        assertTrue(holder.tryUse(LeaseMode.WRITE, false));
        holder.onLost();
        assertFalse(holder.covers(LeaseMode.READ));
        holder.endUse(false);
        assertTrue(holder.onGrant(LeaseMode.READ, 1));
        holder.invariants();
    }

    @Test
    void callsGoOnInTheLastTimeSliceAndNotAfterIt() {
        assertTrue(holder.onGrant(LeaseMode.WRITE, 1));
        assertTrue(holder.onRecall(1, LeaseMode.NONE));
        holder.beginLastTimeSlice();
        assertFalse(holder.onRecall(1, LeaseMode.NONE));
        assertTrue(holder.onGrant(LeaseMode.WRITE, 1), "a listing may still be cached");
        assertTrue(holder.tryUse(LeaseMode.WRITE, false));
        holder.endTimeSlice();
        assertFalse(holder.tryUse(LeaseMode.READ, false));
        assertFalse(holder.onGrant(LeaseMode.WRITE, 1));
    }
}
