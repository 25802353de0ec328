package org.keelfs.node.index;

import java.util.concurrent.atomic.AtomicLong;

/**
 * The one budget for the heap of the index: entries, pages, staged runs, and long records that wait
 * for the log. Stripes evict from three quarters of the limit on. The last quarter is for changes
 * that are not durable, and so cannot be evicted. Any thread.
 */
final class IndexBudget {
    private final AtomicLong bytes = new AtomicLong();
    private final long limit;
    private final long stripeBytesMin;

    IndexBudget(long limit, int stripes) {
        this.limit = limit;
        this.stripeBytesMin = limit / 8 / stripes;
    }

    void add(long change) {
        if (change != 0) {
            bytes.addAndGet(change);
        }
    }

    long bytes() {
        return bytes.get();
    }

    long limit() {
        return limit;
    }

    boolean hasRoom() {
        return bytes.get() < limit;
    }

    /**
     * Whether a stripe of this size must evict. Idle stripes never leave a busy one with nothing.
     */
    boolean wantsEviction(long stripeBytes) {
        return stripeBytes > stripeBytesMin && bytes.get() > limit / 4 * 3;
    }
}
