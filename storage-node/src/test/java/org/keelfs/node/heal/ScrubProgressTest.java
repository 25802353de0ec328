package org.keelfs.node.heal;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** When the scrubber reads, and how fast. */
class ScrubProgressTest {
    private static final long DAY = TimeUnit.DAYS.toMillis(1);
    private static final long PERIOD = 14 * DAY;
    private static final long NOW = 1_000 * DAY;
    private static final long TB = 1_000_000_000_000L;

    @TempDir Path directory;

    @Test
    void theRateFollowsFromWhatIsStoredAndTheTimeThatIsLeft() {
        var round = ScrubProgress.NONE.begun(NOW);
        long whole = round.bytesPerSecond(20 * TB, PERIOD, NOW);
        assertEquals(20 * TB / TimeUnit.DAYS.toSeconds(14), whole);
        assertEquals(whole, round.bytesPerSecond(10 * TB, PERIOD, NOW + 7 * DAY), 1);
        // The node was off for ten of the days.
        assertEquals(
                20 * TB / TimeUnit.DAYS.toSeconds(4),
                round.bytesPerSecond(20 * TB, PERIOD, NOW + 10 * DAY));
    }

    @Test
    void aLateRoundTakesADayForTheRest() {
        var round = ScrubProgress.NONE.begun(NOW);
        assertEquals(
                TB / TimeUnit.DAYS.toSeconds(1),
                round.bytesPerSecond(TB, PERIOD, NOW + 2 * PERIOD));
    }

    @Test
    void aSmallStoreIsReadSoonAndThenLeftAlone() {
        var round = ScrubProgress.NONE.begun(NOW);
        assertEquals(ScrubProgress.BYTES_PER_SECOND_MIN, round.bytesPerSecond(1_000, PERIOD, NOW));
        var over = round.past(7).ended(NOW + 1);
        assertEquals(PERIOD - DAY, over.pauseMs(PERIOD, NOW + DAY));
        assertEquals(0, over.pauseMs(PERIOD, NOW + PERIOD));
    }

    @Test
    void aRoundGoesOnAfterARestart() {
        Path file = directory.resolve("scrub");
        var before = ScrubProgress.NONE.begun(NOW).past(7);
        before.save(file);
        var after = ScrubProgress.load(file);
        assertEquals(0, after.pauseMs(PERIOD, NOW + DAY));
        assertEquals(before, after.begun(NOW + DAY));
        after.ended(NOW + DAY).save(file);
        var next = ScrubProgress.load(file).begun(NOW + PERIOD);
        assertEquals(new ScrubProgress(NOW + PERIOD, NOW + DAY, 0), next);
    }

    @Test
    void withoutAGoodFileEverythingIsReadAgain() throws Exception {
        Path file = directory.resolve("scrub");
        assertEquals(ScrubProgress.NONE, ScrubProgress.load(file));
        Files.writeString(file, "12 x");
        assertEquals(ScrubProgress.NONE, ScrubProgress.load(file));
    }

    @Test
    void aClockThatIsSetBackDoesNotStopTheScrubber() {
        var over = ScrubProgress.NONE.begun(NOW).ended(NOW + 1);
        assertEquals(0, over.pauseMs(PERIOD, NOW - 900 * DAY));
        assertTrue(over.begun(NOW - 900 * DAY).isUnderWay());
    }
}
