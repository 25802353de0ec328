package org.keelfs.node.index;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Random;
import org.junit.jupiter.api.Test;
import org.keelfs.model.Payload;
import org.keelfs.model.Timestamp;
import org.keelfs.node.store.RunWords;

/** Runs against an array with an entry a sector. */
class RunMapTest {
    private static final int SECTORS = 64;

    private final Timestamp[] stamps = new Timestamp[SECTORS];
    private final long[] locations = new long[SECTORS];
    private final boolean[] damaged = new boolean[SECTORS];
    private final RunMap map = new RunMap();
    private long live;

    private void count(long location, int sectors) {
        live += sectors;
    }

    private static long[] words(
            int first, int count, Timestamp stamp, boolean hole, long location) {
        long[] words = new long[RunWords.WORDS];
        RunWords.set(words, 0, first, count, stamp, hole, location);
        return words;
    }

    /** Holes have negative locations in the array. */
    private void put(int first, int count, Timestamp stamp, boolean hole, long location) {
        map.put(words(first, count, stamp, hole, location), 0, this::count);
        for (int i = 0; i < count; i++) {
            stamps[first + i] = stamp;
            locations[first + i] =
                    hole ? -location : location + (long) i * Payload.STORED_SECTOR_BYTES;
            damaged[first + i] = false;
        }
    }

    private void relocate(int first, int count, Timestamp stamp, long location) {
        long source = Math.abs(locations[first]);
        var _ = map.relocate(words(first, count, stamp, false, location), 0, source, this::count);
        for (int i = first; i < first + count; i++) {
            long skipped = (long) (i - first) * Payload.STORED_SECTOR_BYTES;
            if (stamps[i] != null && !damaged[i] && locations[i] == source + skipped) {
                locations[i] = location + skipped;
                stamps[i] = stamp;
            }
        }
    }

    private void check(String context) {
        map.invariants();
        int run = 0;
        long expectedLive = 0;
        for (int sector = 0; sector < SECTORS; sector++) {
            while (run < map.count() && RunWords.end(map.words(), run) <= sector) {
                run++;
            }
            boolean there = run < map.count() && RunWords.first(map.words(), run) <= sector;
            assertEquals(stamps[sector] != null, there, context);
            if (there) {
                assertEquals(stamps[sector], RunWords.timestamp(map.words(), run), context);
                assertEquals(damaged[sector], RunWords.isDamaged(map.words(), run), context);
                long[] one = new long[RunWords.WORDS];
                RunMap.cut(map.words(), run, sector, sector + 1, one, 0);
                long location = RunWords.location(one, 0);
                assertEquals(
                        locations[sector], RunWords.isHole(one, 0) ? -location : location, context);
                expectedLive += locations[sector] > 0 && !damaged[sector] ? 1 : 0;
            }
        }
        assertEquals(expectedLive, live, context);
    }

    @Test
    void itShowsWhatAnArrayShows() {
        var random = new Random(1);
        for (int step = 0; step < 50_000; step++) {
            int first = random.nextInt(SECTORS);
            int count = 1 + random.nextInt(Math.min(16, SECTORS - first));
            var stamp = new Timestamp(1, 1L + random.nextInt(3), 1);
            long location = (1L + random.nextInt(1000)) << 20;
            switch (random.nextInt(6)) {
                case 0 -> {
                    map.remove(first, first + count, this::count);
                    for (int i = first; i < first + count; i++) {
                        stamps[i] = null;
                    }
                }
                case 1 -> relocate(first, count, stamp, location);
                case 2 -> {
                    if (stamps[first] != null && locations[first] > 0) {
                        map.markDamaged(first, 1, locations[first], this::count);
                        damaged[first] = true;
                    }
                }
                case 3 -> put(first, count, stamp, true, location);
                default -> put(first, count, stamp, false, location);
            }
            check("step " + step);
        }
    }

    @Test
    void aChunkWrittenInOrderIsOneRunPerRecord() {
        for (int i = 0; i < 64; i++) {
            var stamp = new Timestamp(1, i + 1L, 1);
            map.put(words(i * 256, 256, stamp, false, (1L + i) << 21), 0, this::count);
        }
        assertEquals(64, map.count());
        var stamp = new Timestamp(1, 100, 1);
        long record = 1L << 40;
        for (int i = 0; i < 16; i++) {
            long location = record + 16L * i * Payload.STORED_SECTOR_BYTES;
            map.put(words(i * 16, 16, stamp, false, location), 0, this::count);
        }
        assertEquals(64, map.count());
    }
}
