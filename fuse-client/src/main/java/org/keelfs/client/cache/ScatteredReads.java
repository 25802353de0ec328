package org.keelfs.client.cache;

import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.BoundedMap;
import org.keelfs.client.cache.PrefetchWindow.Batch;
import org.keelfs.model.InodeId;

/**
 * The prefetch credit of an application that reads the files of many directories in random order,
 * as a data loader does. The {@link PrefetchWindow} of each directory sees too few of its misses.
 * Performs no I/O; guarded by itself.
 */
public final class ScatteredReads {
    private static final int DIRECTORIES_MAX = 4_096;

    /** A walk through a tree returns to a directory too, but not this often in a row. */
    static final int RETURNS_MIN = 8;

    private static final long COMPLETE = -1;

    private static final class DirectoryScan {
        private InodeId lastFile;
        private boolean isFetching;
        private long fetchedTo;

        DirectoryScan(InodeId lastFile) {
            this.lastFile = lastFile;
        }
    }

    private final Map<InodeId, DirectoryScan> scans = BoundedMap.lru(DIRECTORIES_MAX);
    private final long entriesMax;
    private @Nullable DirectoryScan latest;
    private long usedNs;
    private int returns;
    private int credit;
    private long bought;

    /**
     * @param entriesMax how many entries one application may prefetch without a pause
     */
    public ScatteredReads(long entriesMax) {
        this.entriesMax = entriesMax;
    }

    /**
     * Records that a file is read. Returns entries of its directory to fetch, or null. Each batch
     * must be reported to {@link #onFetched}.
     */
    public synchronized @Nullable Batch onRead(InodeId directory, InodeId file, long nowNs) {
        if (nowNs - usedNs >= PrefetchWindow.IDLE_NS) {
            scans.clear();
            returns = 0;
            credit = 0;
            bought = 0;
        }
        usedNs = nowNs;
        DirectoryScan before = latest;
        DirectoryScan scan = scans.computeIfAbsent(directory, _ -> new DirectoryScan(file));
        latest = scan;
        if (scan.lastFile.equals(file)) {
            return null; // The first file of its directory, or a read that runs again.
        }
        scan.lastFile = file;
        returns = Math.clamp(returns + (scan.equals(before) ? -1L : 1), 0, 2 * RETURNS_MIN);
        if (returns < RETURNS_MIN) {
            return null;
        }
        credit =
                Math.min(
                        credit + PrefetchWindow.CREDIT_PER_MISS, PrefetchWindow.Need.READ.batchMax);
        if (scan.isFetching
                || scan.fetchedTo == COMPLETE
                || bought >= entriesMax
                || credit < PrefetchWindow.MISSES_MIN * PrefetchWindow.CREDIT_PER_MISS) {
            return null;
        }
        var batch = new Batch(scan.fetchedTo, credit);
        scan.isFetching = true;
        bought += credit;
        credit = 0;
        return batch;
    }

    /**
     * @param entries how many the batch has brought; 0 after a failure
     */
    public synchronized void onFetched(
            InodeId directory, Batch batch, int entries, long lastPosition) {
        int unused = batch.entries() - entries;
        credit += unused;
        bought -= unused;
        if (scans.get(directory) instanceof DirectoryScan scan) {
            scan.isFetching = false;
            scan.fetchedTo = unused > 0 ? COMPLETE : lastPosition;
        }
    }
}
