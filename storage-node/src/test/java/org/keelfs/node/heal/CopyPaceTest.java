package org.keelfs.node.heal;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;

class CopyPaceTest {
    private static final long SECOND = 1_000_000_000L;

    @Test
    void severalCopiesShareTheLimitAndAPauseSavesNothing() {
        var pace = new CopyPace(0);
        assertEquals(SECOND, pace.onCopied(100, 100, 0, 0));
        assertEquals(2 * SECOND, pace.onCopied(100, 100, 0, 0), "the other copy waits behind it");
        long now = 10 * SECOND;
        assertEquals(SECOND, pace.onCopied(100, 100, now, now), "no burst after a pause");
    }

    @Test
    void aCopyThatIsDelayedLeavesMostOfTheTimeToOthers() {
        var pace = new CopyPace(0);
        long quick = pace.onCopied(100, 100, 0, SECOND / 10);
        assertEquals(SECOND, quick, "the limit alone counts while nothing waits");
        long slow = pace.onCopied(1, 100, 10 * SECOND, 12 * SECOND);
        assertTrue(slow >= 6 * SECOND, "pause after 2 s: " + slow);
    }
}
