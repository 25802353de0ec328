package org.keelfs.node.index;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.InvariantViolation;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.node.store.LiveBytes;
import org.keelfs.node.store.RunWords;

/** Pages on a real table, against one {@link RunMap} in memory. */
class PagedRunsTest {
    private static final SectorRun ALL = new SectorRun(0, 16_384);

    @TempDir Path directory;
    private final RunMap model = new RunMap();

    /** Live sectors of the pages less those of the model. */
    private long surplus;

    private final LiveBytes paged = (_, sectors) -> surplus += sectors;
    private final LiveBytes plain = (_, sectors) -> surplus -= sectors;

    private static long[] run(int first, int count, long step, boolean hole) {
        long[] words = new long[RunWords.WORDS];
        RunWords.set(words, 0, first, count, new Timestamp(1, step, 1), hole, step << 32);
        return words;
    }

    private static PagedRuns reloaded(IndexFile file, PagedRuns runs) {
        var changes = new ArrayList<IndexFile.EntryUpdate>();
        runs.takeChanges(changes);
        file.write(changes);
        var bytes = ByteBuffer.allocate(runs.encodedBytes());
        runs.encode(bytes);
        var loaded = new PagedRuns(file, 1, 0);
        loaded.decode(bytes.flip());
        return loaded;
    }

    private void check(PagedRuns runs) {
        runs.invariants();
        long[] words = runs.within(ALL);
        var joined = new RunMap();
        for (int i = 0; i < words.length / RunWords.WORDS; i++) {
            joined.put(words, i, (_, _) -> {});
        }
        assertEquals(encoded(model), encoded(joined));
        assertEquals(model.damagedSectors(), runs.damagedSectors());
        assertEquals(0, surplus);
    }

    private static ByteBuffer encoded(RunMap map) {
        return map.encode(ByteBuffer.allocate(map.encodedBytes())).flip();
    }

    private void change(PagedRuns runs, Random random, int step) {
        int count = 1 + random.nextInt(random.nextInt(100) == 0 ? 700 : 4);
        int first = random.nextInt(ALL.count() - count + 1);
        long[] there = runs.within(new SectorRun(first, 1));
        long source = there.length == 0 ? 0 : RunWords.location(there, 0);
        int kind = random.nextInt(8);
        long[] words = run(first, count, step, kind == 3);
        switch (kind) {
            case 0 -> {
                runs.remove(first, first + count, paged);
                model.remove(first, first + count, plain);
            }
            case 1 ->
                    assertEquals(
                            model.relocate(words, 0, source, plain),
                            runs.relocate(words, 0, source, paged));
            case 2 ->
                    assertEquals(
                            model.markDamaged(first, count, source, plain),
                            runs.markDamaged(first, count, source, paged));
            default -> {
                runs.put(words, 0, paged);
                model.put(words, 0, plain);
            }
        }
    }

    @Test
    void pagesShowWhatOneMapShows() throws IOException {
        var random = new Random(1);
        try (var file = new IndexFile(directory, 1 << 20)) {
            var runs = new PagedRuns(file, 1, 0);
            for (int step = 1; step <= 20_000; step++) {
                change(runs, random, step);
                if (step % 5_000 == 0) {
                    runs.clear(paged);
                    model.remove(0, ALL.end(), plain);
                }
                if (random.nextInt(20) == 0) {
                    runs.unload();
                }
                if (random.nextInt(200) == 0) {
                    runs = reloaded(file, runs);
                    check(runs);
                }
            }
            check(reloaded(file, runs));
            for (int page = 0; page < Long.SIZE; page++) {
                int deleted = page;
                assertThrows(InvariantViolation.class, () -> file.loadPage(1, 0, deleted));
            }
        }
    }

    @Test
    void aLongMapOfFormat8GetsPagesAndAWriteThenTouchesOne() throws IOException {
        for (int sector = 0; sector < ALL.end(); sector++) {
            model.put(run(sector, 1, sector + 1L, false), 0, (_, _) -> {});
        }
        try (var file = new IndexFile(directory, 1 << 20)) {
            var old = new PagedRuns(file, 1, 0);
            old.decode(encoded(model));

            PagedRuns runs = reloaded(file, old);
            check(runs);
            runs.put(run(5_000, 1, 20_000, false), 0, paged);
            var changes = new ArrayList<IndexFile.EntryUpdate>();
            runs.takeChanges(changes);
            assertEquals(1, changes.size());
            assertTrue(runs.bytes() < model.encodedBytes() / 50, runs.bytes() + " bytes");
        }
    }
}
