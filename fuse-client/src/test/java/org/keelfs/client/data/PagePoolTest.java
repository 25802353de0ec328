package org.keelfs.client.data;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Arrays;
import org.junit.jupiter.api.Test;
import org.keelfs.base.InvariantViolation;
import org.keelfs.client.restart.MountRecord;

final class PagePoolTest {
    @Test
    void aFrameThatIsGivenBackTwiceIsNotHandedOutTwice() {
        var pool = new PagePool(256, MountRecord.NONE.pages());
        int[] frames = new int[256];
        assertTrue(pool.take(frames, 256));
        pool.give(frames, 0, 1);
        assertThrows(InvariantViolation.class, () -> pool.give(frames, 0, 1));
        assertTrue(pool.take(new int[1], 1));
        assertFalse(pool.take(new int[1], 1));
    }

    /** Released memory reads as zeros. */
    @Test
    void aLowerLimitReleasesOnlyFreeFrames() {
        var pool = new PagePool(256, MountRecord.NONE.pages());
        int[] frames = new int[256];
        assertTrue(pool.take(frames, 256));
        Arrays.stream(frames).forEach(frame -> pool.slab(frame).put(PagePool.at(frame), (byte) 1));
        int[] odd = Arrays.stream(frames).filter(frame -> frame % 2 == 1).toArray();
        pool.give(odd, 0, odd.length);
        pool.limit(100);
        assertEquals(128, pool.residentCount());
        for (int frame : frames) {
            assertEquals(1 - frame % 2, pool.slab(frame).get(PagePool.at(frame)), "frame " + frame);
        }
        assertFalse(pool.take(new int[1], 1));
        pool.limit(256);
        assertTrue(pool.take(odd, 100));
        assertEquals(228, pool.residentCount());
    }
}
