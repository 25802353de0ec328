package org.keelfs.client.data;

import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FsException;

/**
 * The state from which {@link Flusher} decides when to write back the dirty sectors of one file.
 * Guarded by the lock of the file's pages.
 */
final class FlushSchedule {
    /** Since when the file has dirty sectors. Undefined while it has none. */
    long dirtySinceNs;

    /** Completely dirty blocks since the last early flush. */
    int fullBlocks;

    /** Completely dirty blocks, in flight or not. */
    int backlogBlocks;

    /** Dirty sectors, in flight or not. */
    int dirtySectors;

    /** When a run was last stored. Read without the lock. */
    final AtomicLong storedNs = new AtomicLong(System.nanoTime());

    /**
     * How many runs must be in flight to keep busy the nodes to which the last full run was sent.
     * Set without the lock.
     */
    volatile int windowRuns;

    /** A flush in the background is under way. */
    boolean inBackground;

    /** Calls that wait for a flush of the file. Changed without the lock. */
    final AtomicInteger waiters = new AtomicInteger();

    /** An early flush of the file is about to begin. */
    final AtomicBoolean queuedEarly = new AtomicBoolean();

    /** Why the last write-back failed; null after a success. */
    @Nullable FsException failure;

    /** Time of the next attempt in the background. */
    long retryAtNs;

    /** Dirty sectors outside of completely dirty blocks. */
    int scatteredSectors() {
        return dirtySectors - backlogBlocks * PageBlock.SECTORS;
    }
}
