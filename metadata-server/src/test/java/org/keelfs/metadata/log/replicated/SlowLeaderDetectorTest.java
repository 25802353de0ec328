package org.keelfs.metadata.log.replicated;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** When a leader falls silent, and when it speaks again. */
class SlowLeaderDetectorTest {
    private final SlowLeaderDetector detector = new SlowLeaderDetector(0);
    private long nowNs;

    private void pass(int ms, boolean followersWait, boolean anotherLeads) {
        for (int i = 0; i < ms / 100; i++) {
            nowNs += 100_000_000;
            detector.onTick(followersWait, anotherLeads, nowNs);
        }
    }

    private boolean isSilentAfter(boolean followersWait, int... commitsMs) {
        for (int ms : commitsMs) {
            detector.onSent();
            pass(ms, followersWait, false);
            detector.onEnded();
        }
        return detector.isUnresponsive();
    }

    @Test
    void onlyThreeSlowCommitsInARowCount() {
        assertFalse(isSilentAfter(true, 1_200, 1_200, 200, 1_200, 1_200));
        assertTrue(isSilentAfter(true, 600));
    }

    @Test
    void aLeaderStaysWhileItsFollowersAreSlowToo() {
        assertFalse(isSilentAfter(false, 4_000, 4_000, 4_000));
    }

    @Test
    void aPauseOfTheProcessIsNoSlowDisk() {
        detector.onSent();
        nowNs += 20_000_000_000L;
        pass(100, true, false);
        assertFalse(detector.isUnresponsive());
    }

    @Test
    void neitherDistanceNorAFewLateAnswersAreLoss() {
        var trips = new RoundTrips();
        LongStream.of(300, 310, 300, 900, 305, 520, 700, 300)
                .forEach(ms -> trips.add(ms * 1_000_000, 0));
        assertFalse(trips.isLossy(0));
        trips.add(600_000_000, 0);
        assertTrue(trips.isLossy(0));
        assertFalse(trips.isLossy(11_000_000_000L));
    }

    @Test
    void aLeaderThatSendsNothingIsSilentForAMinute() {
        pass(3_000, true, false);
        pass(59_000, false, true);
        assertTrue(detector.isUnresponsive());
        pass(1_000, false, true);
        assertFalse(detector.isUnresponsive());
    }

    @Test
    void aServerThatTheOthersNeedLeadsAlthoughItIsSlow() {
        assertTrue(isSilentAfter(true, 2_000));
        pass(5_000, false, false);
        assertFalse(isSilentAfter(true, 3_000, 3_000));
    }
}
