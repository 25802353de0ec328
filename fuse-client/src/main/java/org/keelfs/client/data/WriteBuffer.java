package org.keelfs.client.data;

import java.nio.ByteBuffer;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Deadlines;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;

/**
 * The entry point of the write path: copies written bytes into a file's pages and marks them dirty.
 * It first reads the rest of a partially written sector, if necessary. It also applies back
 * pressure, by making writers wait when the buffer is full or when they are too far ahead of the
 * nodes. Thread-safe.
 */
final class WriteBuffer {
    private static final int SECTOR = RunSplitter.SECTOR;

    /** A partial write is assumed to be sequential if this many sectors before it are in memory. */
    private static final int ROW_SECTORS = 4;

    /** Sectors that a sequential partial write reads ahead: 256 KiB. */
    private static final int AHEAD_SECTORS = 64;

    /** A writer that waits for buffer space checks at this interval whether the nodes are full. */
    private static final long POLL_INTERVAL_NS = 250_000_000;

    /**
     * How many runs of 1 MiB a streaming writer may be ahead of the nodes, unless their window is
     * wider. The backlog is kept short because, although close(2) does not wait for these bytes,
     * the first reader on another host does.
     */
    private static final int BACKLOG_RUNS_MIN = 12;

    /** Runs that are encrypted while the window is in flight. */
    private static final int BACKLOG_SPARE_RUNS = 4;

    /**
     * The backlog limit for random writes, where each sector is a separate run: 16 MiB, which drain
     * in about a second on a small host. Write-back starts at half of this.
     */
    static final int SCATTERED_SECTORS_MAX = 4_096;

    /**
     * If a run takes longer than this, its nodes are unreachable or distant. Writers then get the
     * whole buffer, subject to {@link DirtyLimit}.
     */
    private static final long BACKLOG_WAIT_NS = 1_000_000_000;

    /** Result of a write. */
    enum Outcome {
        /** All bytes are in the buffer. */
        TAKEN,
        /**
         * Nothing was written, because there is no buffer space now, or the rest of a partial
         * sector is not in memory.
         */
        WOULD_WAIT,
        /** Nothing was written, because the file's pages were dropped in the meantime. */
        GONE
    }

    private final CleanCache cache;
    private final Fetcher fetcher;
    private final Flusher flusher;
    private final DirtyLimit limit;
    private final Deadlines deadlines;

    /** The free space in the write buffer, with one permit for each further dirty page. */
    private final Semaphore dirtyPermits;

    private final int headroomMax;

    WriteBuffer(
            DataParts parts,
            Fetcher fetcher,
            Flusher flusher,
            Semaphore dirtyPermits,
            int headroomMax) {
        this.cache = parts.cache();
        this.fetcher = fetcher;
        this.flusher = flusher;
        this.limit = parts.dirtyLimit();
        this.deadlines = parts.deadlines();
        this.dirtyPermits = dirtyPermits;
        this.headroomMax = headroomMax;
    }

    /**
     * Copies bytes into the buffer. They may span at most {@link RunSplitter#RUN_SECTORS_MAX}
     * sectors plus one.
     */
    Outcome put(
            FilePages file,
            long offset,
            ByteBuffer source,
            long sizeBefore,
            boolean mayWait,
            long deadlineNs) {
        long end = offset + source.remaining();
        long from = RunSplitter.sectorOf(offset);
        int sectors = (int) (RunSplitter.sectorEnd(end) - from);
        if (!passBacklog(file, mayWait)
                || !passReserve(file, mayWait, deadlineNs)
                || !enter(file, sectors, mayWait, deadlineNs)) {
            return Outcome.WOULD_WAIT;
        }
        int unused = sectors;
        @Nullable PageList spare = null;
        try {
            spare = mayWait ? cache.take(sectors, deadlineNs) : cache.tryTake(sectors);
            if (spare == null) {
                return Outcome.WOULD_WAIT;
            }
            for (boolean first = true; ; first = false) {
                long missing;
                ReadAhead.Window ahead;
                try (var _ = file.lock.hold()) {
                    if (file.gone) {
                        return Outcome.GONE;
                    }
                    missing = missingEdge(file, offset, end, sizeBefore);
                    if (missing < 0) {
                        unused -= take(file, offset, source, spare);
                        break;
                    }
                    ahead = ahead(file, missing, sizeBefore);
                }
                if (!mayWait) {
                    return Outcome.WOULD_WAIT;
                }
                if (first && !ahead.isEmpty()) {
                    // Read ahead only once, because a later sector that cannot be read must not
                    // stop this write.
                    fetcher.ahead(file, ahead);
                }
                fetcher.fetch(file, missing, missing + 1, deadlineNs);
            }
        } finally {
            dirtyPermits.release(unused);
            if (spare != null) {
                cache.give(spare);
            }
        }
        afterPut(file);
        return Outcome.TAKEN;
    }

    /**
     * Waits until the writer's backlog is short. Returns false if it would have to wait but may
     * not.
     */
    private static boolean passBacklog(FilePages file, boolean mayWait) {
        long untilNs = System.nanoTime() + BACKLOG_WAIT_NS;
        for (FlushOp oldest = oldestOfBacklog(file);
                oldest != null;
                oldest = oldestOfBacklog(file)) {
            long nowNs = System.nanoTime();
            // Small runs are collected by the thousand, so their age alone does not show whether
            // the nodes respond.
            long stillNs =
                    oldest.count() < PageBlock.SECTORS
                            ? Math.min(nowNs - oldest.sinceNs, nowNs - file.schedule.storedNs.get())
                            : nowNs - oldest.sinceNs;
            long leftNs = Math.min(untilNs - nowNs, BACKLOG_WAIT_NS - stillNs);
            if (leftNs <= 0) {
                break;
            }
            if (!mayWait) {
                return false;
            }
            try {
                oldest.done.get(leftNs, TimeUnit.NANOSECONDS);
            } catch (ExecutionException | TimeoutException _) {
                break; // The flusher handles failures.
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new FsException(Errno.EINTR, "interrupted waiting for write-back");
            }
        }
        return true;
    }

    /**
     * Reserves the last quarter of the buffer for files without a run in flight, so that a file
     * whose nodes are unreachable does not stall the others. Returns false if the writer would have
     * to wait but may not.
     */
    private boolean passReserve(FilePages file, boolean mayWait, long deadlineNs) {
        while (dirtyPermits.availablePermits() < headroomMax / 4) {
            FlushOp oldest;
            try (var _ = file.lock.hold()) {
                if (file.flushes.isEmpty()) {
                    break;
                }
                oldest = file.flushes.iterator().next();
            }
            if (!mayWait) {
                return false;
            }
            new Waits(deadlines).awaitEnd(oldest.done, deadlineNs, "write-back of " + file.inode);
        }
        return true;
    }

    /**
     * Returns the oldest run in flight if the backlog is too long. Returns null if it is short, or
     * if nothing is in flight.
     */
    private static @Nullable FlushOp oldestOfBacklog(FilePages file) {
        try (var _ = file.lock.hold()) {
            int runsMax = Math.max(BACKLOG_RUNS_MIN, file.schedule.windowRuns + BACKLOG_SPARE_RUNS);
            boolean isLong =
                    file.schedule.backlogBlocks * PageBlock.SECTORS
                                    >= runsMax * RunSplitter.RUN_SECTORS_MAX
                            || file.schedule.scatteredSectors() >= SCATTERED_SECTORS_MAX;
            return isLong && !file.flushes.isEmpty() ? file.flushes.iterator().next() : null;
        }
    }

    private boolean enter(FilePages file, int sectors, boolean mayWait, long deadlineNs) {
        if (!limit.isReached() && dirtyPermits.tryAcquire(sectors)) {
            return true;
        }
        flusher.onPressure();
        if (!mayWait) {
            return false;
        }
        try {
            limit.awaitCapacity(flusher::onPressure);
            if (dirtyPermits.tryAcquire(sectors)) {
                return true;
            }
            for (; ; ) {
                failIfFull(file);
                long leftNs = deadlines.leftNs(deadlineNs);
                if (leftNs <= 0) {
                    break;
                }
                if (dirtyPermits.tryAcquire(
                        sectors, Math.min(leftNs, POLL_INTERVAL_NS), TimeUnit.NANOSECONDS)) {
                    return true;
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new FsException(Errno.EINTR, "interrupted waiting for space in the write buffer");
        }
        FsException failure = file.schedule.failure;
        throw failure != null
                ? fullNodesFailure(failure)
                : new FsException(
                        Errno.EIO,
                        "the write buffer stays full: the storage nodes accept no writes");
    }

    /**
     * Fails at once if the nodes are full, because waiting would free no buffer space, even if it
     * is another file that fills the buffer. Unreachable nodes are different, because they may come
     * back before the deadline.
     */
    private void failIfFull(FilePages file) {
        FsException failure = file.schedule.failure;
        if (failure != null && failure.errno() != Errno.EIO) {
            throw fullNodesFailure(failure);
        }
        FsException noSpace = flusher.noSpace();
        if (noSpace != null) {
            throw fullNodesFailure(noSpace);
        }
    }

    private static FsException fullNodesFailure(FsException failure) {
        return new FsException(failure.errno(), "write-back failed: " + failure.getMessage());
    }

    /**
     * The sector index of a partly written sector whose rest has to be read first, or a negative
     * number.
     */
    private static long missingEdge(FilePages file, long offset, long end, long sizeBefore) {
        long first = RunSplitter.sectorOf(offset);
        long last = RunSplitter.sectorOf(end - 1);
        if (offset % SECTOR != 0 && mustRead(file, first, sizeBefore)) {
            return first;
        }
        if (end % SECTOR != 0
                && (last != first || offset % SECTOR == 0)
                && mustRead(file, last, sizeBefore)) {
            return last;
        }
        return -1;
    }

    /**
     * Returns the sectors to read ahead for an application that overwrites a file sequentially in
     * small pieces, and so will need the next sectors too.
     */
    private static ReadAhead.Window ahead(FilePages file, long missing, long sizeBefore) {
        boolean inRow =
                missing >= ROW_SECTORS
                        && file.firstMissing(missing - ROW_SECTORS, missing) == missing;
        long end = Math.min(missing + AHEAD_SECTORS, RunSplitter.sectorEnd(sizeBefore));
        return inRow ? new ReadAhead.Window(missing, end) : ReadAhead.Window.NONE;
    }

    private static boolean mustRead(FilePages file, long sectorIndex, long sizeBefore) {
        return sectorIndex << RunSplitter.SECTOR_SHIFT < sizeBefore && !file.isPresent(sectorIndex);
    }

    /**
     * Copies the bytes into the pages, and returns the number of permits that this has consumed.
     */
    private int take(FilePages file, long offset, ByteBuffer source, PageList spare) {
        long end = offset + source.remaining();
        file.outdateFetches(RunSplitter.sectorOf(offset), RunSplitter.sectorEnd(end));
        file.storedEnd.onWrite(end);
        int used = 0;
        @Nullable PageBlock last = null;
        for (long at = offset; at < end; ) {
            long sectorIndex = RunSplitter.sectorOf(at);
            int within = (int) (at & (SECTOR - 1));
            int length = (int) Math.min(SECTOR - within, end - at);
            used += file.write(sectorIndex, within, source, length, spare);
            at += length;
            if (last == null || last.number != sectorIndex >> PageBlock.SHIFT) {
                last = file.block(sectorIndex);
                cache.add(last);
            }
        }
        return used;
    }

    private void afterPut(FilePages file) {
        if (file.schedule.fullBlocks >= Flusher.EARLY_BLOCKS) {
            flusher.onFullBlocks(file);
        }
        if (dirtyPermits.availablePermits() < headroomMax / 2
                || (!file.schedule.inBackground
                        && file.schedule.scatteredSectors() >= SCATTERED_SECTORS_MAX / 2)) {
            flusher.onPressure();
        }
    }
}
