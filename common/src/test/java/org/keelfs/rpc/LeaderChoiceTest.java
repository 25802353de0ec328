package org.keelfs.rpc;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;

class LeaderChoiceTest {
    private final LeaderChoice<String> choice = new LeaderChoice<>();

    @Test
    void onlyAHigherIncarnationOfTheGroupReplacesALeader() {
        assertFalse(choice.onAnswer("b", "g", 0));
        assertTrue(choice.onAnswer("a", "g", 5));
        assertFalse(choice.onAnswer("b", "g", 0));
        assertFalse(choice.onAnswer("b", "g", 4));
        assertFalse(choice.onAnswer("another address of a", "g", 5));
        assertFalse(choice.onAnswer("b", "h", 9));
        assertFalse(choice.onAnswer("b", "", 9));
        choice.onLost("b");
        assertEquals("a", choice.leader());
        assertTrue(choice.onAnswer("b", "g", 6));
        assertEquals("b", choice.leader());
        assertEquals(6, choice.incarnation());
    }

    @Test
    void aLowerIncarnationIsNeverChosenAgain() {
        assertTrue(choice.onAnswer("a", "g", 5));
        choice.onLost("a");
        assertFalse(choice.onAnswer("b", "g", 4));
        assertTrue(choice.onAnswer("c", "restored", 1));
        choice.onLost("c");
        assertFalse(choice.onAnswer("b", "g", 4));
        assertTrue(choice.onAnswer("a", "g", 5));
    }

    @Test
    void aLeaderThatTakesNoCallsIsLost() {
        assertTrue(choice.onAnswer("a", "g", 5));
        assertFalse(choice.onAnswer("a", "g", 0));
        assertNull(choice.leader());
    }

    @Test
    void theIncarnationsOfASingleServerHaveNoOrder() {
        assertTrue(choice.onAnswer("a", "", 5));
        assertFalse(choice.onAnswer("b", "", 6));
        assertTrue(choice.onAnswer("a", "", 3));
    }
}
