package org.keelfs.client.data;

import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.LongAdder;

/**
 * Statistics of the data cache: its memory use, its hits and misses, and the progress of
 * write-back. Thread-safe.
 */
public final class DataStatistics {
    /** Longer than the pause between two attempts of write-back. */
    private static final long REFUSED_NS = 5_000_000_000L;

    private final PagePool pool;
    private final Semaphore dirtyPermits;
    private final int headroomMax;
    private final LongAdder hits = new LongAdder();
    private final LongAdder misses = new LongAdder();
    private final LongAdder slowTicks = new LongAdder();
    private final LongAdder storedRuns = new LongAdder();
    private final LongAdder refusedRuns = new LongAdder();
    private volatile long refusedNs = System.nanoTime() - REFUSED_NS;

    DataStatistics(PagePool pool, Semaphore dirtyPermits, int headroomMax) {
        this.pool = pool;
        this.dirtyPermits = dirtyPermits;
        this.headroomMax = headroomMax;
    }

    void onRead(boolean hit) {
        (hit ? hits : misses).increment();
    }

    void onStored() {
        storedRuns.increment();
    }

    void onNoSpace() {
        refusedRuns.increment();
        refusedNs = System.nanoTime();
    }

    /** Returns whether a write-back has recently failed for lack of space. */
    boolean isWaitingForSpace() {
        return System.nanoTime() - refusedNs < REFUSED_NS;
    }

    /** Attempts to store a dirty run that found no space. */
    public long refusedRuns() {
        return refusedRuns.sum();
    }

    /** Records that dirty bytes are in flight over a slow link, where one run may take a minute. */
    void onSlowWriteBack() {
        slowTicks.increment();
    }

    /** Returns a counter that increases as long as write-back makes progress. */
    public long writeBackSteps() {
        return storedRuns.sum() + slowTicks.sum();
    }

    /** Reads that found all bytes in memory, in pieces of up to 1 MiB. */
    public long hits() {
        return hits.sum();
    }

    /** Reads that waited for the nodes. */
    public long misses() {
        return misses.sum();
    }

    /** Bytes written and not yet stored at a majority. */
    public long dirtyBytes() {
        return (long) (headroomMax - dirtyPermits.availablePermits()) * RunSplitter.SECTOR;
    }

    /** Decrypted sectors in memory, clean and dirty. */
    public long cachedBytes() {
        return (long) pool.usedCount() * RunSplitter.SECTOR;
    }
}
