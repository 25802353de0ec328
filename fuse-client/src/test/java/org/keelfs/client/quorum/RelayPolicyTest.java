package org.keelfs.client.quorum;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;

/** The choice of {@code auto}, on lines that deliver frames of 1 MiB one after the other. */
final class RelayPolicyTest {
    private static final int MIB = 1 << 20;

    private final LineRate rate = new LineRate();
    private final RelayPolicy policy = new RelayPolicy(RelayMode.AUTO, rate);
    private long nowNs;

    /** Four frames are in flight. */
    private void send(int frames, double megabitsPerSecond) {
        long frameNs = (long) (MIB * 8e3 / megabitsPerSecond);
        long beganNs = nowNs;
        for (int i = 0; i < frames; i++) {
            nowNs += frameNs;
            rate.onDelivered(MIB, Math.max(beganNs, nowNs - 4 * frameNs), nowNs);
        }
        nowNs++;
    }

    private boolean relays() {
        return policy.relays(2 * MIB, true);
    }

    @Test
    void theFirstRunDecides() {
        assertFalse(relays());
        send(3, 200);
        assertTrue(relays());
    }

    @Test
    void theEstimateIsCloseBelowTheRate() {
        send(1_000, 200);
        assertTrue(
                rate.bytesPerSecond() <= 25.001e6 && rate.bytesPerSecond() > 20e6,
                () -> rate.bytesPerSecond() + " B/s");
    }

    @Test
    void aBurstOfATokenBucketIsNoFastLine() {
        rate.onDelivered(128 << 10, -2_000_000, -1_900_000);
        send(4, 200);
        assertTrue(relays());
    }

    @Test
    void aFastLineOutlastsBusyMomentsButNotASlowerLine() {
        send(3, 400_000);
        send(100, 500);
        assertFalse(relays());
        send(400, 200);
        assertTrue(relays());
    }

    @Test
    void aSingleRunIsRelayedOnlyOnANarrowLine() {
        send(4, 1_000);
        assertFalse(policy.relays(2 * MIB, false));
        send(30, 10);
        assertTrue(policy.relays(2 * MIB, false));
    }

    @Test
    void aFastLineRelaysStreamsButNotShortRuns() {
        send(300, 10_000);
        assertTrue(relays());
        assertFalse(policy.relays(256 << 10, true));
    }

    @Test
    void aPushOnANarrowLineGetsTheTimeOfItsBytes() {
        send(4, 2);
        assertTrue(policy.deadlineMs(2 * MIB) > 2 * 4_200);
        send(4, 1_000);
        assertTrue(policy.deadlineMs(10 * MIB) < 4_000);
    }

    /** The first write of a mount waits for its connections. */
    @Test
    void oneLateAnswerDoesNotRelayAllShortWritesOnAFastLine() {
        int bytes = 256 << 10;
        rate.onDelivered(bytes, 0, 300_000_000);
        rate.onDelivered(bytes, 1_000_000_000, 1_001_000_000);
        assertFalse(policy.relays(2 * bytes, false));
        assertTrue(relays(), "a short flight may be the burst of a token bucket");
    }

    /** A relay that only reports progress must not use up the 60 s of an operation. */
    @Test
    void noRelayHoldsAWriteForHalfAMinute() {
        assertTrue(policy.deadlineMs(policy.windowBytes() + MIB) < 30_000);
        for (int megabits : new int[] {2, 20, 1_000}) {
            send(4, megabits);
            assertTrue(policy.deadlineMs(policy.windowBytes() + MIB) < 30_000);
        }
        assertEquals(10 * MIB, policy.windowBytes());
    }

    /** The shaper lets the first 10 ms of 1 Gbit/s pass at once. */
    @Test
    void aBurstOfAWholeRunIsNoFastLine() {
        rate.onDelivered(MIB, 0, 2_000_000);
        rate.onDelivered(MIB, 0, 7_000_000);
        rate.onDelivered(MIB, 0, 15_000_000);
        assertTrue(relays());
    }
}
