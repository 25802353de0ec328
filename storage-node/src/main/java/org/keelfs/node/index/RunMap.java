package org.keelfs.node.index;

import java.nio.ByteBuffer;
import java.util.Arrays;
import org.keelfs.base.Invariant;
import org.keelfs.model.Payload;
import org.keelfs.node.store.LiveBytes;
import org.keelfs.node.store.RunWords;

/**
 * The versions and locations of the sectors of one chunk or page: disjoint runs in ascending order,
 * as {@link RunWords}. A run that continues its neighbour is merged with it. Guarded by the lock of
 * the chunk's stripe.
 */
final class RunMap {
    /* A sorted array: 40 bytes a run, binary search, and one move of memory for an insertion. PagedRuns keeps each map short.
     */
    private static final int WORDS = RunWords.WORDS;
    private static final int FIRST_CAPACITY = 2;

    private long[] words;
    private int count;
    private int damagedSectors;

    RunMap() {
        this.words = new long[FIRST_CAPACITY * WORDS];
    }

    /** Takes ownership of the array. */
    private RunMap(long[] words, int count) {
        this.words = words;
        this.count = count;
        for (int i = 0; i < count; i++) {
            damagedSectors += damagedSectors(words, i);
        }
    }

    int count() {
        return count;
    }

    long[] words() {
        return words;
    }

    long bytes() {
        return (long) words.length * Long.BYTES;
    }

    int encodedBytes() {
        return Integer.BYTES + count * WORDS * Long.BYTES;
    }

    /** Writes the number of runs, and their words. Returns the buffer. */
    ByteBuffer encode(ByteBuffer out) {
        out.putInt(count).asLongBuffer().put(words, 0, count * WORDS);
        return out.position(out.position() + count * WORDS * Long.BYTES);
    }

    static RunMap decode(ByteBuffer in) {
        long[] words = new long[in.getInt() * WORDS];
        in.asLongBuffer().get(words);
        in.position(in.position() + words.length * Long.BYTES);
        return new RunMap(words, words.length / WORDS);
    }

    /** Returns the index of the first run that ends after the sector. */
    int indexFrom(int sector) {
        int low = 0;
        int high = count;
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (RunWords.end(words, middle) <= sector) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }

    /** Puts run {@code i} of the other words here and replaces older runs. */
    void put(long[] from, int i, LiveBytes live) {
        long[] one = Arrays.copyOfRange(from, i * WORDS, (i + 1) * WORDS);
        replace(RunWords.first(one, 0), RunWords.end(one, 0), one, 1, live);
    }

    void remove(int first, int end, LiveBytes live) {
        replace(first, end, new long[0], 0, live);
    }

    /** Counts every sector with bytes: as live with sign 1, as dead with sign -1. */
    void countLive(int sign, LiveBytes live) {
        for (int i = 0; i < count; i++) {
            countLive(words, i, sign, live);
        }
    }

    /** Collects the runs of the sectors [first, end), cut to that range. */
    void collect(int first, int end, WordList out) {
        for (int i = indexFrom(first); i < count && RunWords.first(words, i) < end; i++) {
            out.add(
                    words,
                    i,
                    Math.max(first, RunWords.first(words, i)),
                    Math.min(end, RunWords.end(words, i)));
        }
    }

    /**
     * Collects the parts of run {@code i} of the given words whose data this map still locates at
     * the log position {@code source}.
     */
    void findMoved(long[] from, int i, long source, WordList moved) {
        int first = RunWords.first(from, i);
        int end = RunWords.end(from, i);
        for (int j = indexFrom(first); j < count && RunWords.first(words, j) < end; j++) {
            if (RunWords.hasBytes(words, j) && RunWords.locationOf(words, j, first) == source) {
                moved.add(
                        from,
                        i,
                        Math.max(first, RunWords.first(words, j)),
                        Math.min(end, RunWords.end(words, j)));
            }
        }
    }

    /**
     * Moves the sectors that are still at the log position {@code source} to the locations in run
     * {@code i} of the given words. Returns whether there were any.
     */
    boolean relocate(long[] from, int i, long source, LiveBytes live) {
        var moved = new WordList();
        findMoved(from, i, source, moved);
        long[] pieces = moved.words();
        for (int j = 0; j < pieces.length / WORDS; j++) {
            put(pieces, j, live);
        }
        return pieces.length > 0;
    }

    /** Marks sectors as damaged if their bytes are still at this location. */
    boolean markDamaged(int first, int sectorCount, long location, LiveBytes live) {
        boolean marked = false;
        for (int sector = first; sector < first + sectorCount; sector++) {
            int i = indexFrom(sector);
            long expected = location + (long) (sector - first) * Payload.STORED_SECTOR_BYTES;
            if (i < count
                    && RunWords.first(words, i) <= sector
                    && !RunWords.isHole(words, i)
                    && !RunWords.isDamaged(words, i)
                    && RunWords.locationOf(words, i, sector) == expected) {
                long[] one = new long[WORDS];
                cut(words, i, sector, sector + 1, one, 0);
                one[0] = RunWords.header(sector, 1, false, true);
                put(one, 0, live);
                marked = true;
            }
        }
        return marked;
    }

    int damagedSectors() {
        return damagedSectors;
    }

    private static int damagedSectors(long[] words, int i) {
        return RunWords.isDamaged(words, i) ? RunWords.count(words, i) : 0;
    }

    /** Copies the part [first, end) of run {@code i} to index {@code to} of the other words. */
    static void cut(long[] from, int i, int first, int end, long[] out, int to) {
        int at = to * WORDS;
        System.arraycopy(from, i * WORDS, out, at, WORDS);
        boolean hole = RunWords.isHole(from, i);
        out[at] = RunWords.header(first, end - first, hole, RunWords.isDamaged(from, i));
        out[at + 4] = hole ? RunWords.location(from, i) : RunWords.locationOf(from, i, first);
    }

    private void replace(int first, int end, long[] with, int withCount, LiveBytes live) {
        int from = indexFrom(first);
        int to = from;
        while (to < count && RunWords.first(words, to) < end) {
            to++;
        }
        // At most two remainders and the new run, merged with their neighbours.
        long[] pieces = new long[(withCount + 2) * WORDS];
        int n = 0;
        if (to > from && RunWords.first(words, from) < first) {
            cut(words, from, RunWords.first(words, from), first, pieces, n);
            countLive(pieces, n++, 1, live);
        }
        for (int i = 0; i < withCount; i++) {
            System.arraycopy(with, i * WORDS, pieces, n * WORDS, WORDS);
            countLive(pieces, n++, 1, live);
        }
        if (to > from && RunWords.end(words, to - 1) > end) {
            cut(words, to - 1, end, RunWords.end(words, to - 1), pieces, n);
            countLive(pieces, n++, 1, live);
        }
        // Subtract the old runs last, because the store may check at any moment, and deletes a
        // segment that has no live sectors.
        for (int i = from; i < to; i++) {
            countLive(words, i, -1, live);
            damagedSectors -= damagedSectors(words, i);
        }
        for (int i = 0; i < n; i++) {
            damagedSectors += damagedSectors(pieces, i);
        }
        splice(from, to, pieces, n);
        mergeAround(Math.max(0, from - 1), Math.min(count - 1, from + n));
    }

    private void splice(int from, int to, long[] pieces, int n) {
        int newCount = count - (to - from) + n;
        if (newCount * WORDS > words.length) {
            int capacity = Math.max(newCount, count + count / 2);
            words = Arrays.copyOf(words, capacity * WORDS);
        }
        System.arraycopy(words, to * WORDS, words, (from + n) * WORDS, (count - to) * WORDS);
        System.arraycopy(pieces, 0, words, from * WORDS, n * WORDS);
        count = newCount;
    }

    private void mergeAround(int low, int high) {
        for (int i = high; i > low; i--) {
            if (joins(words, i - 1, i)) {
                words[(i - 1) * WORDS] =
                        RunWords.header(
                                RunWords.first(words, i - 1),
                                RunWords.count(words, i - 1) + RunWords.count(words, i),
                                RunWords.isHole(words, i),
                                RunWords.isDamaged(words, i));
                System.arraycopy(words, (i + 1) * WORDS, words, i * WORDS, (count - i - 1) * WORDS);
                count--;
            }
        }
    }

    /** Whether run {@code j} continues run {@code i}, in the chunk and in the log. */
    private static boolean joins(long[] words, int i, int j) {
        return RunWords.end(words, i) == RunWords.first(words, j)
                && RunWords.sameTimestamp(words, i, words, j)
                && RunWords.isHole(words, i) == RunWords.isHole(words, j)
                && RunWords.isDamaged(words, i) == RunWords.isDamaged(words, j)
                && RunWords.location(words, j)
                        == (RunWords.isHole(words, i)
                                ? RunWords.location(words, i)
                                : RunWords.locationOf(words, i, RunWords.first(words, j)));
    }

    private static void countLive(long[] words, int i, int sign, LiveBytes live) {
        if (RunWords.hasBytes(words, i)) {
            live.add(RunWords.location(words, i), sign * RunWords.count(words, i));
        }
    }

    void invariants() {
        for (int i = 0; i < count; i++) {
            Invariant.check(RunWords.count(words, i) > 0, "a run has sectors");
            Invariant.check(
                    i == 0 || RunWords.end(words, i - 1) <= RunWords.first(words, i),
                    "runs ascend and do not overlap");
            Invariant.check(i == 0 || !joins(words, i - 1, i), "neighbours that go on are merged");
        }
    }
}
