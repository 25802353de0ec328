package org.keelfs.base;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;

class FairBudgetTest {
    private final FairBudget budget = new FairBudget(1_200);

    private int takeAll(String peer) {
        int taken = 0;
        while (budget.take(peer, 10)) {
            taken += 10;
        }
        return taken;
    }

    @Test
    void aGreedyPeerLeavesAsMuchAsItTakes() {
        assertEquals(600, takeAll("a"));
        assertEquals(300, takeAll("b"));
        assertTrue(budget.take("c", 100));
    }

    @Test
    void whatIsGivenBackCanBeTakenAgain() {
        int taken = takeAll("a");
        budget.giveBack("a", taken);
        assertEquals(0, budget.total());
        assertTrue(budget.take("b", 600));
        assertFalse(budget.take("b", 10));
    }
}
