package org.keelfs.metrics;

import java.util.concurrent.TimeUnit;

/**
 * Derives the latencies of the last 30 to 60 seconds from a cumulative histogram. The owner
 * periodically passes in the histogram's totals. Used by one thread.
 */
public final class RecentLatencies {
    private static final long WINDOW_NS = TimeUnit.SECONDS.toNanos(30);

    private Latencies latest = Latencies.NONE;
    private Latencies windowStart = Latencies.NONE;
    private Latencies lastWindowStart = Latencies.NONE;
    private long windowStartNs;

    /** Records the histogram's current totals. */
    public void onCount(Latencies all, long nowNs) {
        if (windowStartNs == 0 || nowNs - windowStartNs >= WINDOW_NS) {
            windowStartNs = nowNs;
            lastWindowStart = windowStart;
            windowStart = all;
        }
        latest = all;
    }

    public Latencies read() {
        return latest.since(lastWindowStart);
    }
}
