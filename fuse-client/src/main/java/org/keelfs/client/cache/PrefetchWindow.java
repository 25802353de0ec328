package org.keelfs.client.cache;

import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Decides which entries of one list to prefetch for one need (DESIGN, "Prefetch"). The list is a
 * directory, or the open handles of a mount. Pure; guarded by itself.
 *
 * <p>Each miss earns credit, and credit buys the next entries that are not fetched yet. A
 * prefetched entry that the program uses earns as much as a miss. A thread that has just used
 * prefetched entries brings credit to its next directory.
 */
public final class PrefetchWindow {
    /** Stands for the last position of a list that the mount does not know completely. */
    public static final long UNLISTED = -1;

    /**
     * Entries that one miss pays for. A miss costs as much as five entries of a batch. So a wrong
     * guess costs about three times as much as the program's work so far.
     */
    static final int CREDIT_PER_MISS = 16;

    /** Fewer misses buy nothing: many programs need only one or two files. */
    static final int MISSES_MIN = 3;

    /** Credit that a thread brings from its last directory. Most directories are smaller. */
    static final int CARRIED_CREDIT = 128;

    /**
     * Uses belong together if at most so many entries lie between them. Scattered uses belong
     * together if the mount had at most so many misses in other lists between them.
     */
    static final int GAP_MAX = 16;

    /** After this time without a use the window starts anew: the next program may differ. */
    static final long IDLE_NS = 2_000_000_000L;

    /** A thread that goes through a tree reaches its next directory within this time. */
    static final long NEXT_DIRECTORY_NS = 200_000_000;

    /** A kind of thing to prefetch. */
    public enum Need {
        /** Names, with the attributes that need no recall. */
        NAME(512),
        /** Attributes with READ leases. */
        READ(512),
        /** Attributes with WRITE leases. */
        WRITE(512),
        /** The bytes of small files. */
        BYTES(64);

        /** Entries of the largest batch: one call, or 4 MiB of bytes. */
        final int batchMax;

        Need(int batchMax) {
            this.batchMax = batchMax;
        }
    }

    /**
     * Entries to fetch.
     *
     * @param after position in front of the first entry
     */
    public record Batch(long after, int entries) {
        private boolean contains(long position) {
            return position > after && position - after <= entries;
        }
    }

    /**
     * A thread uses an entry.
     *
     * @param mayCarry false keeps the thread's credit out of this window
     */
    public record Use(Trail trail, int thread, long nowNs, boolean mayCarry) {}

    /** Shared by the windows of one need in a mount. Guarded by itself. */
    public static final class Trail {
        private long misses;
        private int thread = -1;
        private long hitNs;

        /** A thread has gained from a prefetch. */
        public synchronized void onHit(int byThread, long nowNs) {
            thread = byThread;
            hitNs = nowNs;
        }

        /** Whether this thread has just gained from a prefetch. */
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

    /** Ranges of fetched positions without overlaps: the first position, and the last one. */
    private final TreeMap<Long, Long> fetched = new TreeMap<>();

    private @Nullable Batch latest;
    private int credit;

    /** Position of the last use, or 0. */
    private long last;

    /** Uses in ascending order, up to the last one. */
    private int inOrder;

    private boolean used;
    private long usedNs;

    /** Number of this window's last miss among those of its trail. */
    private long missNumber;

    public PrefetchWindow(Need need) {
        this.batchMax = need.batchMax;
    }

    /**
     * The mount lacks the entry at this position. Returns a batch with this entry, or null.
     *
     * @param end the last position of the list, or {@link #UNLISTED}. Without a listing only a
     *     program that goes in order saves credit: scattered misses may never meet a batch.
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
            // Another mount has taken the entry back. Scattered misses must not start a fight.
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
     * The mount lacks a name, whose position only the server knows. Returns a batch or null.
     *
     * @param knownTo the mount knows all names up to this position
     */
    public synchronized @Nullable Batch onUnknownName(Use use, long knownTo) {
        boolean carries = begin(use);
        if (!countMiss(use)) {
            credit = 0;
        }
        earn(carries ? CARRIED_CREDIT : CREDIT_PER_MISS);
        return buy(nextUnfetched(knownTo + 1), UNLISTED, false);
    }

    /** The mount has the entry at this position. A prefetched one lets the thread carry credit. */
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
     * {@link #onMiss} and {@link #onHit} in one, for a caller that fetches in the background. The
     * next batch begins while the program uses the latest one.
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
            // The program has used these entries up. Its next pass needs them fetched again.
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

    /** A batch has reached up to this position. Positions have gaps where entries were removed. */
    public synchronized void onFetched(Batch batch, long lastPosition) {
        if (lastPosition > batch.after + batch.entries) {
            markFetched(batch.after + 1, lastPosition);
            if (batch.equals(latest)) {
                int span = Math.clamp(lastPosition - batch.after, 0, Integer.MAX_VALUE);
                latest = new Batch(batch.after, span);
            }
        }
    }

    /** Starts anew after a pause. Returns whether the thread brings credit. */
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

    /** Returns whether few misses in other lists came since the last one here. */
    private boolean countMiss(Use use) {
        long before = missNumber;
        missNumber = use.trail.countMiss();
        return missNumber - before - 1 <= GAP_MAX;
    }

    /**
     * Entries of the latest batch that the program has used unseen: the kernel answers most hits
     * itself. A miss right beside the batch shows that the program went through the batch.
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

    /** Returns whether the program goes on in ascending order. */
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
     * Spends the credit on unfetched entries from this position on.
     *
     * @param alsoBefore whether the remaining credit buys the entries in front of the position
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
