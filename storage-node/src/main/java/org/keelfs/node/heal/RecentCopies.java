package org.keelfs.node.heal;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongPredicate;

/**
 * Tracks the chunks and fragments that this node was recently told to copy. An unfinished move
 * leaves an orphaned copy, so the node reports these ids long before its next full chunk report.
 * Thread-safe.
 */
public final class RecentCopies {
    /** After this time, the server has given up on a copy request. */
    private static final long AGE_NS = TimeUnit.MINUTES.toNanos(10);

    /**
     * Only tiny chunks arrive fast enough to exceed this limit. The oldest ids then wait for the
     * full report.
     */
    private static final int IDS_MAX = 16_384;

    private final SequencedMap<Long, Long> orderedNs = new LinkedHashMap<>();

    private final LongPredicate isHeld;

    /**
     * @param isHeld whether the store has something with this id; may read the disk
     */
    public RecentCopies(LongPredicate isHeld) {
        this.isHeld = isHeld;
    }

    /** Records a request to copy this chunk or fragment. */
    public synchronized void add(long id, long nowNs) {
        orderedNs.putLast(id, nowNs);
        if (orderedNs.size() > IDS_MAX) {
            orderedNs.pollFirstEntry();
        }
    }

    /**
     * Removes at most {@code limit} ids whose move must be over by now, and returns those that the
     * store holds.
     */
    public List<Long> takeDue(int limit, long nowNs) {
        return takeOld(limit, nowNs).stream().filter(isHeld::test).toList();
    }

    private synchronized List<Long> takeOld(int limit, long nowNs) {
        List<Long> due = new ArrayList<>();
        while (due.size() < limit
                && !orderedNs.isEmpty()
                && nowNs - orderedNs.firstEntry().getValue() >= AGE_NS) {
            due.add(orderedNs.pollFirstEntry().getKey());
        }
        return due;
    }
}
