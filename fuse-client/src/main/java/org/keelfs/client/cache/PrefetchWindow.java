package org.keelfs.client.cache;

import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Decides which entries of a list to prefetch, so that an application that goes through many files
 * does not pay a round trip for each (DESIGN, "Prefetch"). The list is a directory or the open
 * handles of a mount, and each kind of data ({@link Need}) has its own window. Performs no I/O;
 * guarded by itself.
 *
 * <p>A credit scheme bounds the cost of wrong guesses. Each cache miss earns credit, which is spent
 * on the next entries that have not been fetched yet. A prefetched entry that the application uses
 * earns as much as a miss. A thread that has just used prefetched entries carries credit into its
 * next directory.
 */
public final class PrefetchWindow {
    /** Stands for the last position of a list that the mount does not know completely. */
    public static final long UNLISTED = -1;

    /**
     * The credit, in entries, that one miss earns. A miss costs as much as five entries of a batch,
     * so a wrong guess costs about three times as much as the application's work so far.
     */
    static final int CREDIT_PER_MISS = 16;

    /**
     * Fewer misses than this trigger no prefetch, because many applications need only one or two
     * files.
     */
    static final int MISSES_MIN = 3;

    /**
     * The credit that a thread carries over from its previous directory. Most directories have
     * fewer entries than this.
     */
    static final int CARRIED_CREDIT = 128;

    /**
     * Two accesses are treated as part of one scan if at most this many entries lie between them.
     * Scattered accesses are treated as related if the mount had at most this many misses in other
     * lists between them.
     */
    static final int GAP_MAX = 16;

    /**
     * The window is reset after this time without an access, because the next application may
     * behave differently.
     */
    static final long IDLE_NS = 2_000_000_000L;

    /** A thread that goes through a tree reaches its next directory within this time. */
    static final long NEXT_DIRECTORY_NS = 200_000_000;

    /** A kind of thing to prefetch. */
    public enum Need {
        /** Directory entries, with those attributes that need no lease recall. */
        NAME(512),
        /** Attributes with READ leases. */
        READ(512),
        /** Attributes with WRITE leases. */
        WRITE(512),
        /** The bytes of small files. */
        BYTES(64);

        /**
         * The maximum number of entries in a batch, which corresponds to one call, or to 4 MiB of
         * file data.
         */
        final int batchMax;

        Need(int batchMax) {
            this.batchMax = batchMax;
        }
    }

    /**
     * A range of entries to fetch.
     *
     * @param after the position that precedes the first entry
     */
    public record Batch(long after, int entries) {
        private boolean contains(long position) {
            return position > after && position - after <= entries;
        }
    }

    /**
     * An access to an entry by a thread.
     *
     * @param mayCarry whether the thread may carry credit into this window
     */
    public record Use(Trail trail, int thread, long nowNs, boolean mayCarry) {}

    /**
     * The recent hits and misses across all windows of one need in a mount, which lets a thread
     * carry credit from one window to the next. Guarded by itself.
     */
    public static final class Trail {
        private long misses;
        private int thread = -1;
        private long hitNs;

        /** Records that a thread has benefited from a prefetch. */
        public synchronized void onHit(int byThread, long nowNs) {
            thread = byThread;
            hitNs = nowNs;
        }

        /** Returns whether this thread has just benefited from a prefetch. */
        public synchronized boolean carriesCredit(int ofThread, long nowNs) {
            return thread == ofThread && nowNs - hitNs < NEXT_DIRECTORY_NS;
        }

        private synchronized long countMiss() {
            return ++misses;
        }

        private synchronized long misses() {
            return misses;
        }
    }

    private final int batchMax;

    /** The disjoint ranges of fetched positions, as a map from the first position to the last. */
    private final TreeMap<Long, Long> fetched = new TreeMap<>();

    private @Nullable Batch latest;
    private int credit;

    /** Position of the last use, or 0. */
    private long last;

    /** The number of consecutive accesses in ascending order, ending with the last one. */
    private int inOrder;

    private boolean used;
    private long usedNs;

    /** The sequence number of this window's last miss among the misses of its trail. */
    private long missNumber;

    public PrefetchWindow(Need need) {
        this.batchMax = need.batchMax;
    }

    /**
     * Records a cache miss at this position. Returns a batch that includes the entry, or null for
     * no prefetch.
     *
     * @param end the last position of the list, or {@link #UNLISTED}. Without a listing, only an
     *     application that proceeds in order accumulates credit, because scattered misses may never
     *     hit a batch.
     */
    public synchronized @Nullable Batch onMiss(Use use, long position, long end) {
        boolean carries = begin(use);
        if (position == last) {
            return null;
        }
        boolean recent = countMiss(use);
        int passed = passedEntries(position);
        boolean ascends = moveTo(position, passed > 0);
        if (!ascends && (end == UNLISTED || (passed == 0 && !recent))) {
            credit = 0;
        }
        Map.Entry<Long, Long> range = rangeOf(position);
        if (range != null) {
            // The entry was fetched before, so another mount has taken it back. Scattered misses
            // must not make the two mounts fight over it.
            if (inOrder < MISSES_MIN) {
                credit = inOrder * CREDIT_PER_MISS;
                return null;
            }
            fetched.remove(range.getKey());
        }
        earn(carries ? CARRIED_CREDIT : CREDIT_PER_MISS * Math.max(1, passed));
        return buy(position, end, !ascends && end != UNLISTED);
    }

    /**
     * Records a miss for a name whose position only the server knows. Returns a batch to fetch, or
     * null.
     *
     * @param knownTo the position up to which the mount knows all directory entries
     */
    public synchronized @Nullable Batch onUnknownName(Use use, long knownTo) {
        boolean carries = begin(use);
        if (!countMiss(use)) {
            credit = 0;
        }
        earn(carries ? CARRIED_CREDIT : CREDIT_PER_MISS);
        return buy(nextUnfetched(knownTo + 1), UNLISTED, false);
    }

    /**
     * Records a cache hit at this position. A hit on a prefetched entry lets the thread carry
     * credit.
     */
    public synchronized void onHit(Use use, long position) {
        if (position != last
                && rangeOf(position) != null
                && use.nowNs - usedNs < IDLE_NS
                && use.trail.misses() - missNumber <= GAP_MAX) {
            usedNs = use.nowNs;
            use.trail.onHit(use.thread, use.nowNs);
        }
    }

    /**
     * Combines {@link #onMiss} and {@link #onHit}, for a caller that fetches in the background. The
     * next batch is started while the application uses the latest one.
     */
    public synchronized @Nullable Batch onUse(Use use, long position, long end) {
        if (position == last || rangeOf(position) == null || use.nowNs - usedNs >= IDLE_NS) {
            return onMiss(use, position, end);
        }
        usedNs = use.nowNs;
        use.trail.onHit(use.thread, use.nowNs);
        boolean ascends = moveTo(position, false);
        earn(CREDIT_PER_MISS);
        if (inOrder >= MISSES_MIN) {
            // The application has consumed these entries, so its next pass has to fetch them
            // again.
            forgetBefore(position);
        }
        Map.Entry<Long, Long> range = rangeOf(position);
        if (range == null || latest == null || !latest.contains(position)) {
            return null;
        }
        boolean listed = end != UNLISTED;
        if (!listed || range.getValue() < end) {
            return ascends || listed ? buy(range.getValue() + 1, end, false) : null;
        }
        return ascends || range.getKey() == 1 ? null : buy(range.getKey() - 1, end, true);
    }

    /**
     * Records the last position that a batch actually reached. This can be further than planned,
     * because removed entries leave gaps in the positions.
     */
    public synchronized void onFetched(Batch batch, long lastPosition) {
        if (lastPosition > batch.after + batch.entries) {
            markFetched(batch.after + 1, lastPosition);
            if (batch.equals(latest)) {
                int span = Math.clamp(lastPosition - batch.after, 0, Integer.MAX_VALUE);
                latest = new Batch(batch.after, span);
            }
        }
    }

    /** Resets the window after a pause. Returns whether the thread carries credit into it. */
    private boolean begin(Use use) {
        boolean anew = !used || use.nowNs - usedNs >= IDLE_NS;
        used = true;
        usedNs = use.nowNs;
        if (anew) {
            fetched.clear();
            latest = null;
            credit = 0;
            last = 0;
            inOrder = 0;
        }
        return anew && use.mayCarry && use.trail.carriesCredit(use.thread, use.nowNs);
    }

    /**
     * Counts a miss, and returns whether only a few misses in other lists have occurred since the
     * last one here.
     */
    private boolean countMiss(Use use) {
        long before = missNumber;
        missNumber = use.trail.countMiss();
        return missNumber - before - 1 <= GAP_MAX;
    }

    /**
     * Estimates how many entries of the latest batch the application has used without the mount
     * noticing, because the kernel serves most hits itself. A miss right next to the batch shows
     * that the application went through the batch.
     */
    private int passedEntries(long position) {
        if (latest == null || !latest.contains(last) || latest.contains(position)) {
            return 0;
        }
        long gap =
                position > last
                        ? position - latest.after - latest.entries - 1
                        : latest.after - position;
        return gap > GAP_MAX ? 0 : Math.clamp(Math.abs(position - last), 0, batchMax);
    }

    /**
     * Moves to a position, and returns whether the application is proceeding in ascending order.
     */
    private boolean moveTo(long position, boolean passedBatch) {
        boolean ascends =
                last != 0 && position > last && (passedBatch || position - last <= GAP_MAX);
        inOrder = ascends ? Math.min(inOrder + 1, MISSES_MIN) : 1;
        last = position;
        return ascends;
    }

    private void earn(int entries) {
        credit = Math.min(credit + entries, batchMax);
    }

    /**
     * Spends the credit on entries that have not been fetched, starting at this position.
     *
     * @param alsoBefore whether the remaining credit is spent on the entries before the position
     */
    private @Nullable Batch buy(long position, long end, boolean alsoBefore) {
        if (credit < MISSES_MIN * CREDIT_PER_MISS) {
            return null;
        }
        long to = position + credit - 1;
        Long nextRange = fetched.higherKey(position);
        if (nextRange != null) {
            to = Math.min(to, nextRange - 1);
        }
        if (end != UNLISTED) {
            to = Math.min(to, Math.max(end, position));
        }
        Map.Entry<Long, Long> before = fetched.lowerEntry(position);
        long fetchedTo = before == null ? 0 : before.getValue();
        long after = alsoBefore ? Math.max(fetchedTo, to - credit) : position - 1;
        latest = new Batch(after, (int) (to - after));
        credit -= latest.entries;
        markFetched(after + 1, to);
        return latest;
    }

    private Map.@Nullable Entry<Long, Long> rangeOf(long position) {
        Map.Entry<Long, Long> range = fetched.floorEntry(position);
        return range != null && range.getValue() >= position ? range : null;
    }

    private long nextUnfetched(long position) {
        Map.Entry<Long, Long> range = rangeOf(position);
        return range == null ? position : range.getValue() + 1;
    }

    /** Adds a range, merged with the ranges that it touches. */
    private void markFetched(long from, long to) {
        Map.Entry<Long, Long> before = rangeOf(from - 1);
        long first = before == null ? from : before.getKey();
        long merged = nextUnfetched(to + 1) - 1;
        fetched.subMap(first, true, merged, true).clear();
        fetched.put(first, merged);
    }

    private void forgetBefore(long position) {
        long to = nextUnfetched(position) - 1;
        fetched.headMap(position).clear();
        fetched.put(position, to);
    }
}
