package org.keelfs.node.index;

import java.util.concurrent.atomic.AtomicLong;

/**
 * The single heap budget of the index, which covers entries, pages, staged runs, and long records
 * that are waiting for the log. Stripes start evicting at three quarters of the limit. The last
 * quarter is for changes that cannot be evicted because they are not yet durable. Thread-safe.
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

    boolean hasCapacity() {
        return bytes.get() < limit;
    }

    /**
     * Returns whether a stripe of this size must evict. Each stripe may keep a minimum, so that
     * idle stripes cannot starve a busy one.
     */
    boolean wantsEviction(long stripeBytes) {
        return stripeBytes > stripeBytesMin && bytes.get() > limit / 4 * 3;
    }
}
