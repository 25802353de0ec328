package org.keelfs.node.heal;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongPredicate;

/**
 * The chunks and fragments that this node has lately been ordered to copy. A move that does not
 * finish leaves its copy behind. So the node reports these ids long before its next full report.
 * Thread-safe.
 */
public final class RecentCopies {
    /** The server has given up an order by then. */
    private static final long AGE_NS = TimeUnit.MINUTES.toNanos(10);

    /** Only tiny chunks come faster. The oldest then wait for the full report. */
    private static final int IDS_MAX = 16_384;

    private final SequencedMap<Long, Long> orderedNs = new LinkedHashMap<>();

    private final LongPredicate isHeld;

    /**
     * @param isHeld whether the store has something with this id; may read the disk
     */
    public RecentCopies(LongPredicate isHeld) {
        this.isHeld = isHeld;
    }

    /** An order has come. */
    public synchronized void add(long id, long nowNs) {
        orderedNs.putLast(id, nowNs);
        if (orderedNs.size() > IDS_MAX) {
            orderedNs.pollFirstEntry();
        }
    }

    /** Removes and returns at most {@code limit} held ids whose move is over. */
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
