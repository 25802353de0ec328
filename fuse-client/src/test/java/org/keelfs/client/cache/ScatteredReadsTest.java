package org.keelfs.client.cache;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Random;
import org.junit.jupiter.api.Test;
import org.keelfs.client.cache.PrefetchWindow.Batch;
import org.keelfs.model.InodeId;

class ScatteredReadsTest {
    private static final int FILES = 100;
    private static final int ENTRIES_MAX = 10_000;

    private final ScatteredReads reads = new ScatteredReads(ENTRIES_MAX);
    private final Random random = new Random(1);
    private long nowNs;
    private int fetched;

    private void read(int directory, int file) {
        var parent = new InodeId(2 + directory);
        var inode = new InodeId(1_000_000L + (long) directory * FILES + file);
        if (reads.onRead(parent, inode, nowNs) instanceof Batch batch) {
            int entries = Math.min(batch.entries(), FILES - (int) batch.after());
            fetched += entries;
            reads.onFetched(parent, batch, entries, batch.after() + entries);
        }
    }

    private void shuffle(int directories, int files) {
        for (int i = 0; i < files; i++) {
            read(random.nextInt(directories), random.nextInt(FILES));
        }
    }

    @Test
    void aLoaderGetsEachEntryOnceWithinATenthOfItsFiles() {
        shuffle(75, 75 * FILES / 10);
        assertTrue(fetched > 70 * FILES, fetched + " entries");
        shuffle(75, 75 * FILES);
        assertEquals(75 * FILES, fetched);
    }

    @Test
    void aWalkThroughATreeBuysNothing() {
        for (int directory = 1; directory < FILES; directory++) {
            read(0, directory);
            for (int file = 0; file < 3; file++) {
                read(directory, file);
            }
        }
        assertEquals(0, fetched);
    }

    @Test
    void aHugeSetDoesNotPushEverythingOutOfTheCache() {
        shuffle(1_000, 50_000);
        assertTrue(fetched >= ENTRIES_MAX && fetched < ENTRIES_MAX + FILES, fetched + " entries");
    }

    @Test
    void occasionalReadsBuyNothing() {
        for (int i = 0; i < 1_000; i++, nowNs += PrefetchWindow.IDLE_NS) {
            shuffle(3, ScatteredReads.RETURNS_MIN);
        }
        assertEquals(0, fetched);
    }
}
