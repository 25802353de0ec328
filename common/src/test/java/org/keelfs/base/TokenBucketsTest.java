package org.keelfs.base;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;

final class TokenBucketsTest {
    private final TokenBuckets buckets = new TokenBuckets(10, 5);

    @Test
    void aBurstIsFollowedByTheRate() {
        int taken = 0;
        for (long now = 0; now < 1_000; now++) {
            if (buckets.hasTokens("a", now)) {
                buckets.take("a", 1, now);
                taken++;
            }
        }
        assertEquals(105, taken);
    }

    @Test
    void aPauseOfTheProcessLeavesOnlyASmallDebt() {
        buckets.take("a", 1_000_000, 0);
        assertFalse(buckets.hasTokens("a", 100));
        assertTrue(buckets.hasTokens("b", 0));
        assertTrue(buckets.hasTokens("a", 101));
    }
}
