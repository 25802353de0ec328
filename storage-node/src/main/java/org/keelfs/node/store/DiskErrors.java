package org.keelfs.node.store;

import java.util.concurrent.TimeUnit;

/**
 * Counts I/O errors on reads of the store's log, in order to detect a failing disk. Thread-safe.
 */
public final class DiskErrors {
    /*
     * A healthy drive occasionally loses a single sector, about one per some ten TB read. The
     * store marks what it could not read and does not read that location again, so a healthy drive
     * causes few errors in one pass of the scrubber. A failing drive returns errors at many
     * locations within hours.
     */
    static final int FAILING_ERRORS = 10;
    static final long FAILING_NS = TimeUnit.DAYS.toNanos(1);

    /** Times of the last errors; the next one takes the place of the oldest. */
    private final long[] times = new long[FAILING_ERRORS];

    private long count;
    private boolean failing;

    /** Records a failed read. The time is a value of {@link System#nanoTime}. */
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
