package org.keelfs.client.cache;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.client.cache.PrefetchWindow.CARRIED_CREDIT;
import static org.keelfs.client.cache.PrefetchWindow.CREDIT_PER_MISS;
import static org.keelfs.client.cache.PrefetchWindow.UNLISTED;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.keelfs.client.cache.PrefetchWindow.Batch;
import org.keelfs.client.cache.PrefetchWindow.Need;
import org.keelfs.client.cache.PrefetchWindow.Trail;
import org.keelfs.client.cache.PrefetchWindow.Use;

final class PrefetchWindowTest {
    private static final int THREAD = 7;
    private static final List<Integer> SIZES = List.of(200, 1_000, 1_024, 1_025, 5_000, 50_000);

    private final Trail trail = new Trail();
    private final PrefetchWindow window = new PrefetchWindow(Need.READ);
    private long nowNs;

    private Use use() {
        return new Use(trail, THREAD, nowNs, true);
    }

    /** A directory whose entries a mount fetches as its window says. */
    private final class Directory {
        final PrefetchWindow decider;
        final long end;
        final BitSet present = new BitSet();
        int misses;
        int prefetched;

        Directory(Need need, long end) {
            this.decider = new PrefetchWindow(need);
            this.end = end;
        }

        /** The window sees no hits, as for leases. */
        Directory missing(List<Integer> positions) {
            for (int position : positions) {
                if (!present.get(position)) {
                    misses++;
                    present.set(position);
                    fetch(decider.onMiss(use(), position, end));
                }
            }
            return this;
        }

        /** The window sees every use, as for bytes. */
        Directory using(List<Integer> positions) {
            for (int position : positions) {
                misses += present.get(position) ? 0 : 1;
                present.set(position);
                fetch(decider.onUse(use(), position, end));
            }
            return this;
        }

        void fetch(@Nullable Batch batch) {
            if (batch != null) {
                assertTrue(batch.after() >= 0 && batch.entries() > 0, batch.toString());
                prefetched += batch.entries();
                present.set((int) batch.after() + 1, (int) batch.after() + batch.entries() + 1);
            }
        }
    }

    private static List<Integer> ascending(int entries) {
        return IntStream.rangeClosed(1, entries).boxed().toList();
    }

    private static List<Integer> shuffled(int entries) {
        var positions = new ArrayList<>(ascending(entries));
        Collections.shuffle(positions, new Random(entries));
        return positions;
    }

    @Test
    void theThirdMissBuysTheFirstBatchAndAUsedBatchBuysALargerOne() {
        assertNull(window.onMiss(use(), 5, UNLISTED));
        assertNull(window.onMiss(use(), 6, UNLISTED));
        assertEquals(new Batch(6, 48), window.onMiss(use(), 7, UNLISTED));
        assertEquals(new Batch(54, 512), window.onMiss(use(), 55, UNLISTED));
    }

    @Test
    void aProgramMayLeaveOutEntries() {
        assertNull(window.onMiss(use(), 3, UNLISTED));
        assertNull(window.onMiss(use(), 10, UNLISTED));
        assertNotNull(window.onMiss(use(), 20, UNLISTED));
    }

    @Test
    void oneEntryAgainAndAgainEarnsNothing() {
        assertEquals(
                0, IntStream.range(0, 99).filter(_ -> window.onMiss(use(), 7, 99) != null).count());
    }

    @Test
    void ascendingAndDescendingProgramsMissOnceForEachFullBatch() {
        for (int size : SIZES) {
            int most = 5 + size / Need.READ.batchMax;
            int up = new Directory(Need.READ, UNLISTED).missing(ascending(size)).misses;
            int down = new Directory(Need.READ, size).missing(ascending(size).reversed()).misses;
            assertTrue(up <= most && down <= most, up + " and " + down + " misses of " + size);
        }
    }

    @Test
    void anyOrderIsHelpedInAListedDirectoryOfAnySize() {
        for (int size : SIZES) {
            Directory leases = new Directory(Need.WRITE, size).missing(shuffled(size));
            assertTrue(leases.misses <= size / 10, leases.misses + " misses of " + size);
            assertTrue(leases.prefetched <= size, leases.prefetched + " entries of " + size);
            Directory bytes = new Directory(Need.BYTES, size).using(shuffled(size));
            assertTrue(bytes.misses <= size / 10, bytes.misses + " reads of " + size);
            nowNs += PrefetchWindow.IDLE_NS;
        }
    }

    @Test
    void scatteredMissesBuyNothingWithoutAListing() {
        var scattered = List.of(5, 300, 2, 90, 40, 1_000, 500, 200);
        assertEquals(0, new Directory(Need.READ, UNLISTED).missing(scattered).prefetched);
    }

    /** The program may stop after any use. */
    @Test
    void prefetchesStayInProportionToTheUsesSoFar() {
        int size = 5_000;
        for (var order : List.of(ascending(size), ascending(size).reversed(), shuffled(size))) {
            nowNs += PrefetchWindow.IDLE_NS;
            var leases = new Directory(Need.READ, size);
            var bytes = new Directory(Need.BYTES, size);
            for (int uses = 1; uses <= size; uses++) {
                List<Integer> next = order.subList(uses - 1, uses);
                assertTrue(leases.missing(next).prefetched <= CREDIT_PER_MISS * uses, "" + uses);
                assertTrue(bytes.using(next).prefetched <= CREDIT_PER_MISS * uses, "" + uses);
            }
        }
    }

    @Test
    void bytesStayAheadOfTheReaderByTwoBatchesAtMost() {
        var directory = new Directory(Need.BYTES, UNLISTED);
        for (int position = 1; position <= 2_000; position++) {
            int ahead = directory.using(List.of(position)).present.length() - 1 - position;
            assertTrue(ahead <= 2 * Need.BYTES.batchMax, ahead + " ahead of " + position);
        }
        assertEquals(3, directory.misses);
    }

    @Test
    void aSecondPassInOrderIsHelpedAgain() {
        var leases = new Directory(Need.READ, 1_000).missing(ascending(1_000));
        var bytes = new Directory(Need.BYTES, 1_000).using(ascending(1_000));
        leases.present.clear();
        bytes.present.clear();
        assertTrue(leases.missing(ascending(1_000)).misses < 16, leases.misses + " misses");
        assertTrue(bytes.using(ascending(1_000)).misses < 16, bytes.misses + " reads");
    }

    @Test
    void scatteredEntriesThatAnotherMountTookBackComeAloneUntilAPause() {
        List<Integer> down = ascending(500).reversed();
        var directory = new Directory(Need.WRITE, 500).missing(down);
        int before = directory.prefetched;
        directory.present.clear();
        assertEquals(before, directory.missing(down).prefetched);
        directory.present.clear();
        nowNs += PrefetchWindow.IDLE_NS;
        assertEquals(before + 500, directory.missing(down).prefetched);
    }

    @Test
    void aBatchOverRemovedEntriesCountsUpToItsLastPosition() {
        Batch first = new Batch(2, 48);
        assertNull(window.onMiss(use(), 1, UNLISTED));
        assertNull(window.onMiss(use(), 2, UNLISTED));
        assertEquals(first, window.onMiss(use(), 3, UNLISTED));
        window.onFetched(first, 400);
        assertEquals(new Batch(404, 512), window.onMiss(use(), 405, UNLISTED));
    }

    @Test
    void aThreadTakesItsCreditToTheNextDirectory() {
        var first = new Directory(Need.WRITE, 100).missing(ascending(3));
        first.decider.onHit(use(), 3);
        first.decider.onHit(use(), 99);
        assertFalse(trail.carriesCredit(THREAD, nowNs), "neither entry was prefetched");
        first.decider.onHit(use(), 4);
        assertEquals(1, new Directory(Need.WRITE, 100).missing(shuffled(100)).misses);
        assertEquals(
                CARRIED_CREDIT, new Directory(Need.WRITE, 9_999).missing(List.of(70)).prefetched);

        assertNull(window.onMiss(new Use(trail, THREAD + 1, nowNs, true), 1, 100));
        assertNull(
                new PrefetchWindow(Need.READ).onMiss(new Use(trail, THREAD, nowNs, false), 1, 9));
        nowNs += PrefetchWindow.NEXT_DIRECTORY_NS;
        assertEquals(0, new Directory(Need.WRITE, 100).missing(List.of(1)).prefetched);
    }

    @Test
    void unknownNamesListTheDirectoryInProportionAndWithoutAnEnd() {
        long listed = 0;
        for (int misses = 1; misses <= 3_000; misses++) {
            Batch batch = window.onUnknownName(use(), 0);
            if (batch != null) {
                assertEquals(listed, batch.after());
                listed += batch.entries();
            }
            assertEquals(CREDIT_PER_MISS * (misses - misses % 3L), listed);
        }
    }

    /** A program picks files at random among millions. */
    @Test
    void missesWithManyOthersBetweenThemBuyNothing() {
        var listed = new PrefetchWindow(Need.READ);
        for (int i = 1; i <= 100; i++) {
            assertNull(window.onUnknownName(use(), 0));
            assertNull(listed.onMiss(use(), 100L * i, 10_000));
            for (int other = 0; other < PrefetchWindow.GAP_MAX; other++) {
                assertNull(new PrefetchWindow(Need.NAME).onUnknownName(use(), 0));
            }
        }
    }
}
