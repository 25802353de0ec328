package org.keelfs.client.cache;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;

/** How many entries a mount lists for programs that look up names. */
class NameWalkTest {
    private final NameWalk walk = new NameWalk();
    private long number;

    private int miss(boolean arrives) {
        return walk.onMissed(++number, arrives);
    }

    @Test
    void missesWithManyOthersBetweenThemListNothing() {
        for (int i = 0; i < 100; i++) {
            number += 100;
            assertEquals(0, miss(false));
        }
    }

    @Test
    void aListingOfLongAgoIsNoSignOfAWalk() {
        assertEquals(64, miss(true));
        assertTrue(walk.isListing(number));
        assertFalse(walk.isListing(number + 100));
    }

    @Test
    void theThirdMissListsTheDirectory() {
        assertEquals(0, miss(false));
        assertEquals(0, miss(false));
        assertEquals(64, miss(false));
    }

    @Test
    void aProgramFromAnotherDirectoryListsAtOnce() {
        assertEquals(64, miss(true));
        assertEquals(0, miss(true));
    }

    /** A mail server looks up single names among millions. */
    @Test
    void listingsOfAHugeDirectoryStayInProportionAndEnd() {
        long listed = 0;
        for (int misses = 1; misses <= 100_000; misses++) {
            listed += miss(true);
            assertTrue(listed <= Math.max(64, 32L * misses), listed + " entries for " + misses);
        }
        assertEquals(NameWalk.ENTRIES_MAX, listed);
    }
}
