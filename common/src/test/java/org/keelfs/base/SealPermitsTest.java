package org.keelfs.base;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;

final class SealPermitsTest {
    @Test
    void slowSealsLeaveHalfOfThePermitsToThoseThatWait() {
        var permits = new SealPermits(2);
        var first = permits.acquire();
        var second = permits.acquire();
        assertTrue(permits.mayKeep(first) && permits.mayKeep(second));
        var third = permits.acquire();
        assertTrue(permits.mayKeep(first));
        assertFalse(permits.mayKeep(second));
        permits.release(second);
        assertTrue(third.isDone());
    }
}
