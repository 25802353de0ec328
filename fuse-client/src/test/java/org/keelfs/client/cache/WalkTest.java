package org.keelfs.client.cache;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;

class WalkTest {
    private final Walk walk = new Walk();

    private int read(long... positions) {
        int files = 0;
        for (long position : positions) {
            files += walk.onRead(position);
        }
        return files;
    }

    @Test
    void batchesGrowWhileTheProgramFollows() {
        assertEquals(0, read(5, 6));
        assertEquals(Walk.FIRST, read(7));
        assertEquals(7, walk.end());
        assertEquals(0, read(8), "the first batch is not there yet");
        walk.onBatch(8, 15);
        assertEquals(2 * Walk.FIRST, read(9));
        walk.onBatch(16, 31);
        assertEquals(0, read(10, 11, 12, 13, 14, 15));
        assertEquals(4 * Walk.FIRST, read(16));
        assertEquals(31, walk.end());
    }

    @Test
    void aProgramThatJumpsGetsNothing() {
        assertEquals(0, read(5, 300, 2, 90, 40, 1000));
        assertEquals(0, read(7, 7, 7, 7), "one file again and again");
    }

    @Test
    void aProgramThatJumpsThroughASmallListedDirectoryGetsAllOfItOnce() {
        int entries = 5 * Jumps.ALL_SHARE;
        assertEquals(0, read(70, 60, 50, 40));
        assertFalse(walk.takeAll(entries));
        assertEquals(0, read(30));
        assertFalse(walk.takeAll(0), "it is not listed");
        assertTrue(walk.takeAll(entries));
        assertFalse(walk.takeAll(entries));
    }

    @Test
    void aLargeDirectoryIsNeverReadWhole() {
        for (int position = Jumps.ALL_MAX; position > 0; position--) {
            assertEquals(0, read(position));
        }
        assertFalse(walk.takeAll(Jumps.ALL_MAX + 1));
    }

    @Test
    void aProgramMayLeaveOutFiles() {
        assertEquals(Walk.FIRST, read(10, 14, 20));
    }

    @Test
    void aJumpBeginsAnew() {
        assertEquals(Walk.FIRST, read(5, 6, 7));
        walk.onBatch(8, 15);
        assertEquals(0, read(500, 501));
        assertEquals(Walk.FIRST, read(502));
    }

    @Test
    void theEndOfTheDirectoryEndsIt() {
        assertEquals(Walk.FIRST, read(5, 6, 7));
        walk.onNothing();
        assertEquals(0, read(8, 9, 10));
    }
}
