package org.keelfs.client.cache;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;

class LookWalkTest {
    private final LookWalk walk = new LookWalk();

    /** Asks for the files of a directory without gaps from this position on. */
    private int ask(long position) {
        int files = walk.onMissed(position);
        walk.onAsked(position + files - 1, true);
        return files;
    }

    @Test
    void aLongListingTakesFewCalls() {
        int calls = 0;
        for (long position = 3; position < 1_003; calls++) {
            position += ask(position);
        }
        assertEquals(8, calls);
    }

    @Test
    void aProgramThatJumpsGetsOneFileAtATime() {
        for (long position : new long[] {5, 300, 2, 90, 40, 1_000}) {
            assertEquals(1, ask(position));
        }
    }

    @Test
    void aProgramThatJumpsOftenGetsAllFilesOnce() {
        for (int position = 160; position > 150; position--) {
            assertFalse(walk.wantsAll(160));
            assertEquals(1, ask(position));
        }
        assertTrue(walk.takeAll(160));
        assertFalse(walk.wantsAll(160));
        assertTrue(walk.gotAhead(1));
    }

    @Test
    void aProgramFromAnotherDirectoryGetsAllFilesOfASmallOne() {
        walk.onArrived(100);
        assertTrue(walk.wantsAll(100));
        assertFalse(walk.wantsAll(1_000));
    }

    @Test
    void aCallThatRunsAgainGetsTheSame() {
        assertEquals(1, ask(3));
        assertEquals(1, ask(4));
        assertEquals(4, walk.onMissed(5));
        assertEquals(4, walk.onMissed(5));
    }

    @Test
    void whatCannotBeKeptIsAskedForAlone() {
        for (int position = 3; position < 103; position++) {
            int files = walk.onMissed(position);
            walk.onAsked(position + files - 1, false);
            assertTrue(files <= 4);
        }
    }

    @Test
    void filesThatTheMountKnowsMayLieBetween() {
        assertEquals(1, ask(3));
        assertEquals(1, ask(10));
        assertEquals(4, ask(20));
    }

    /** Another mount has taken this one file again. Its neighbours stay where they are. */
    @Test
    void theLastFileAgainAsksForNoOthers() {
        var again = new LookWalk();
        assertEquals(1, again.onMissed(1));
        assertEquals(1, again.onMissed(2));
        assertEquals(4, again.onMissed(3));
        again.onAsked(6, true);
        assertEquals(1, again.onMissed(3));
    }
}
