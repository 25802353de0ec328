package org.keelfs.client.quorum;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.stream.DoubleStream;
import org.junit.jupiter.api.Test;

/** A node is slow only in comparison with the majority. */
final class ServiceRateTest {
    private static final long MS = 1_000_000;

    /** A node that gets 1 MiB every 100 ms for 3 s, and needs this long for each. */
    private static ServiceRate node(long frameMs) {
        var rate = new ServiceRate(0);
        for (long ms = 0; ms < 3_000; ms += 100) {
            rate.advance(ms * MS, false);
            rate.advance((ms + frameMs) * MS, true);
            rate.onAnswer(1 << 20, true);
        }
        return rate;
    }

    private static boolean isSlow(ServiceRate node, ServiceRate second, ServiceRate third) {
        return node.recent()
                < ServiceRate.slowBelow(
                        DoubleStream.of(node.recent(), second.recent(), third.recent()));
    }

    @Test
    void theSlowestOfSimilarNodesIsNotSlow() {
        assertFalse(isSlow(node(100), node(80), node(10)));
    }

    @Test
    void aNodeThatKeepsTheOthersIdleIsSlow() {
        assertTrue(isSlow(node(100), node(40), node(40)));
    }

    @Test
    void aHungNodeIsSlowWithinTwoSeconds() {
        ServiceRate hung = node(100);
        hung.advance(5_000 * MS, true);
        assertTrue(isSlow(hung, node(100), node(100)));
    }
}
