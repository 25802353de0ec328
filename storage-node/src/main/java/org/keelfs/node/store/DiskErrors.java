package org.keelfs.node.store;

import java.util.concurrent.TimeUnit;

/** Counts the reads of the store's log that the disk answered with an error. Thread-safe. */
public final class DiskErrors {
    /* A good drive loses a single sector now and then: one for some ten TB that are read. The store marks what it could
     * not read, and does not read this location again. So a good drive causes few errors in a round of the scrubber. A drive
     * that dies returns errors at many locations within hours. */
    static final int FAILING_ERRORS = 10;
    static final long FAILING_NS = TimeUnit.DAYS.toNanos(1);

    /** Times of the last errors; the next one takes the place of the oldest. */
    private final long[] times = new long[FAILING_ERRORS];

    private long count;
    private boolean failing;

    /** A read failed at this time of {@link System#nanoTime}. */
    synchronized void onError(long nowNs) {
        times[(int) (count % FAILING_ERRORS)] = nowNs;
        count++;
        long oldest = times[(int) (count % FAILING_ERRORS)];
        failing |= count >= FAILING_ERRORS && nowNs - oldest <= FAILING_NS;
    }

    /** Reads that failed since the node's start. */
    public synchronized long count() {
        return count;
    }

    /** Whether there were so many errors within a day that the disk has to be replaced. */
    public synchronized boolean isFailing() {
        return failing;
    }
}
