package org.keelfs.client.data;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.BitSet;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.keelfs.client.data.ReadAhead.Window;

class ReadAheadTest {
    private static final int RUN = RunSplitter.RUN_SECTORS_MAX;

    private final ReadAhead readAhead = new ReadAhead(8L << 20, 24L << 20);
    private final ReadAhead.Stream stream = new ReadAhead.Stream();

    @Test
    void aSmallReadOfTheBeginningFetchesNothingMore() {
        assertTrue(readAhead.onRead(stream, 0, 1).isEmpty());
    }

    @Test
    void aReaderThatGoesOnIsFetchedFor() {
        assertTrue(readAhead.onRead(stream, 0, 1).isEmpty());
        assertEquals(new Window(2, RUN), readAhead.onRead(stream, 1, 2));
    }

    @Test
    void theWindowGrowsToItsLimitAndNothingIsFetchedTwice() {
        long fetchedTo = 0;
        for (long at = 0; at < 100L * RUN; at += RUN) {
            var window = readAhead.onRead(stream, at, at + RUN);
            if (!window.isEmpty()) {
                assertTrue(window.from() >= fetchedTo);
                assertTrue(window.end() - (at + RUN) <= 8L * RUN);
                assertEquals(0, window.end() % RUN);
                fetchedTo = window.end();
            }
        }
        assertEquals(100L * RUN + 8L * RUN, fetchedTo);
    }

    @Test
    void requestsOfTheKernelsOwnReadAheadMayComeOutOfOrder() {
        assertFalse(readAhead.onRead(stream, 0, 32).isEmpty());
        assertFalse(readAhead.onRead(stream, 3 * RUN, 4 * RUN).isEmpty());
        assertTrue(readAhead.onRead(stream, 2 * RUN, 3 * RUN).isEmpty());
        assertFalse(readAhead.onRead(stream, 4 * RUN, 5 * RUN).isEmpty());
    }

    @Test
    void aRandomReaderIsLeftAlone() {
        var random = new Random(1);
        int windows = 0;
        for (int i = 0; i < 1000; i++) {
            long at = random.nextInt(1 << 24);
            windows += readAhead.onRead(stream, at, at + 1).isEmpty() ? 0 : 1;
        }
        assertEquals(0, windows);
    }

    /** Counts the sectors that were not requested before their reader came. */
    private long missed(int readers, int sectors, boolean descends) {
        int part = 64 * RUN;
        var requested = new BitSet();
        long missed = 0;
        for (int step = 0; step < part; step += sectors) {
            for (int reader = 0; reader < readers; reader++) {
                int from = reader * part + (descends ? part - step - sectors : step);
                missed += sectors - requested.get(from, from + sectors).cardinality();
                Window window = readAhead.onRead(stream, from, from + sectors);
                requested.set((int) window.from(), (int) window.end());
            }
        }
        return missed;
    }

    @ParameterizedTest
    @CsvSource({"1,16,true", "1,32,true", "4,16,false", "4,32,true", "16,32,false", "16,1,true"})
    void severalReadersAreFollowedUpAndDown(int readers, int sectors, boolean descends) {
        long missed = missed(readers, sectors, descends);
        assertTrue(missed <= 4L * readers * sectors, missed + " sectors");
    }

    /** A single ascending position fetches 0.69, 14.05 and 3.55 % more for these readers. */
    @ParameterizedTest
    @CsvSource({"1,0.75", "32,14.0", "256,3.5"})
    void randomReadsOfASmallFileFetchLittleMore(int sectors, double percentMax) {
        var random = new Random(1);
        int reads = 4_000_000 / sectors;
        long extra = 0;
        for (int i = 0; i < reads; i++) {
            long at = (long) sectors * random.nextInt((1 << 16) / sectors);
            Window window = readAhead.onRead(stream, at, at + sectors);
            extra += window.end() - window.from();
        }
        double percent = 100.0 * extra / reads / sectors;
        assertTrue(percent <= percentMax, percent + " %");
    }

    @Test
    void theEndOfTheFileStopsItUntilTheReaderIsThere() {
        assertFalse(readAhead.onRead(stream, 0, RUN).isEmpty());
        stream.onEmpty(2 * RUN);
        assertTrue(readAhead.onRead(stream, RUN, 2 * RUN).isEmpty());
        assertFalse(readAhead.onRead(stream, 2 * RUN, 3 * RUN).isEmpty());
    }

    @Test
    void farNodesWidenTheWindowUpToTheLimitOfMemory() {
        long at = 0;
        for (int runs : new int[] {16, 36}) {
            stream.nodeRuns = runs;
            Window last = Window.NONE;
            for (int i = 0; i < 100; i++, at += RUN) {
                last = readAhead.onRead(stream, at, at + RUN);
            }
            assertEquals(at + Math.min(runs, 24) * (long) RUN, last.end());
        }
    }
}
