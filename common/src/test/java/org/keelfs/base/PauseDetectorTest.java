package org.keelfs.base;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;

class PauseDetectorTest {
    private long nowNs;

    @Test
    void aTimeoutBeginsAgainAfterAPause() {
        var pauses = new PauseDetector(TransferProgress.NONE, () -> nowNs);
        var deadlines = new Deadlines(1_000, pauses);
        long passedNs = System.nanoTime();
        assertTrue(deadlines.isOver(passedNs));
        nowNs += 70_000_000_000L;
        assertFalse(deadlines.isOver(passedNs), "before the next tick");
        pauses.tick();
        assertFalse(deadlines.isOver(passedNs));
        nowNs += 1_000_000_000;
        assertTrue(deadlines.isOver(passedNs));
    }
}
