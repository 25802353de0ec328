package org.keelfs.node.heal;

import java.io.IOException;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.LongSummaryStatistics;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import org.keelfs.base.ThrottledLog;
import org.keelfs.buffer.BudgetExceededException;
import org.keelfs.buffer.BufferPool;
import org.keelfs.model.ChunkId;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.node.index.ChunkIndex;
import org.keelfs.node.store.CommonRun;
import org.keelfs.node.store.LogPosition;
import org.keelfs.node.store.RunWords;
import org.keelfs.node.store.SectorStore;
import org.keelfs.node.store.SegmentUnavailableException;
import org.keelfs.node.store.StoreThreads;
import org.keelfs.node.store.StoredSectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects data corruption on the disk by reading all stored sectors once every few days, and marks
 * those that do not read back as they were written. The node reports these as damaged when they are
 * requested. The metadata server learns of their chunks, and has them repaired from other replicas
 * ({@link ReplicaPuller}). It runs on a dedicated thread.
 */
public final class Scrubber implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Scrubber.class);

    /** Sectors read at a time. */
    private static final int SECTORS_MAX = 64;

    /**
     * Sectors looked up at a time. The range is long enough that the index does not cache its
     * pages.
     */
    private static final int LISTED_SECTORS = 4 * RunWords.PAGE_SECTORS;

    /** Chunks listed at a time. */
    private static final int PAGE = 4_096;

    private static final int CHUNK_SECTORS_MAX = 16_384;
    private static final long MEMORY_TIMEOUT_MS = 10_000;

    /** Delay before the first round, because the node is busy right after it starts. */
    private static final long START_PAUSE_NS = TimeUnit.SECONDS.toNanos(10);

    /** Interval at which to check the clock while no round is due. */
    private static final long POLL_INTERVAL_MS = TimeUnit.HOURS.toMillis(1);

    /** Interval at which the rate is recalculated and the progress is saved. */
    private static final long PLAN_NS = TimeUnit.MINUTES.toNanos(5);

    private final ThrottledLog limited = new ThrottledLog(LOG::warn);
    private final SectorStore store;
    private final ChunkIndex index;
    private final BufferPool pool;
    private final long periodMs;
    private final Path file;
    private final CountDownLatch ended = new CountDownLatch(1);
    private final CountDownLatch stopped = new CountDownLatch(1);
    private final LongAdder damaged = new LongAdder();

    private volatile ScrubProgress progress;

    /** The current rate limit, or 0 to read without pauses. */
    private long bytesPerSecond;

    private long plannedNs;

    /**
     * Starts the scrubber.
     *
     * @param days time in which it reads everything once; 0: no scrubbing
     * @param file where it keeps its progress
     */
    public Scrubber(
            SectorStore store,
            ChunkIndex index,
            BufferPool pool,
            int days,
            Path file,
            StoreThreads threads) {
        this.store = store;
        this.index = index;
        this.pool = pool;
        this.periodMs = TimeUnit.DAYS.toMillis(days);
        this.file = file;
        this.progress = ScrubProgress.load(file);
        if (days > 0) {
            threads.start("scrubber", this::run);
        } else {
            ended.countDown();
        }
    }

    private void run() {
        try {
            boolean over = pause(START_PAUSE_NS);
            while (!over) {
                long pauseMs = progress.pauseMs(periodMs, System.currentTimeMillis());
                if (pauseMs == 0) {
                    try {
                        long found = scrubAll();
                        LOG.info("All sectors are scrubbed; damaged sectors: {}", found);
                    } catch (RuntimeException e) {
                        LOG.error("Scrubbing stops at {}, and goes on later", progress, e);
                        pauseMs = POLL_INTERVAL_MS;
                    }
                }
                over = pause(TimeUnit.MILLISECONDS.toNanos(Math.min(pauseMs, POLL_INTERVAL_MS)));
            }
        } catch (InterruptedException _) {
            LOG.debug("the scrubber stops at {}", progress);
        } finally {
            progress.save(file);
            ended.countDown();
        }
    }

    /**
     * Reads all chunks once, or the remaining ones of an interrupted round. Returns the number of
     * damaged sectors.
     */
    public long scrubAll() throws InterruptedException {
        progress = progress.begun(System.currentTimeMillis());
        long found = 0;
        var ahead = new LongSummaryStatistics();
        index.forEachChunk(
                chunk -> {
                    if (chunk > progress.lastChunk()) {
                        ahead.accept(chunk);
                    }
                });
        long left = ahead.getCount();
        plan(1);
        // Newer chunks wait for the next round, because they may arrive faster than they are read.
        while (progress.lastChunk() < ahead.getMax()) {
            long[] page = index.chunksFrom(progress.lastChunk() + 1, PAGE);
            if (page.length == 0) {
                break;
            }
            for (long chunk : page) {
                if (System.nanoTime() - plannedNs >= PLAN_NS) {
                    plan((double) left / Math.max(left, index.chunkCount()));
                }
                found += scrub(new ChunkId(chunk), scrubbedBefore(chunk), this::checkInRound);
                progress = progress.past(chunk);
                left = Math.max(1, left - 1);
            }
        }
        progress = progress.ended(System.currentTimeMillis());
        progress.save(file);
        return found;
    }

    /**
     * Sets the rate from the stored bytes and the remaining time.
     *
     * @param share fraction of the chunks that remains to be read in this round
     */
    private void plan(double share) {
        if (periodMs > 0) {
            long left = (long) (store.liveBytes() * share);
            bytesPerSecond = progress.bytesPerSecond(left, periodMs, System.currentTimeMillis());
            progress.save(file);
        }
        plannedNs = System.nanoTime();
    }

    /** When the last complete round ended, milliseconds since 1970; 0: there was none. */
    public long lastEndMs() {
        return progress.endedMs();
    }

    /**
     * Reads one chunk now, without pauses, and marks its damaged sectors. Any thread.
     *
     * @param onProgress runs about once a second
     * @throws BudgetExceededException when there is no memory, or no file can be opened now
     */
    public void scrubNow(ChunkId chunk, Runnable onProgress) throws InterruptedException {
        var toldAtSecond = new AtomicLong(TimeUnit.NANOSECONDS.toSeconds(System.nanoTime()));
        long _ =
                scrub(
                        chunk,
                        new BitSet(),
                        (_, first, count, location) -> {
                            long second = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime());
                            if (toldAtSecond.getAndSet(second) != second) {
                                onProgress.run();
                            }
                            return check(chunk, first, count, location);
                        });
    }

    /** Reads neighbouring sectors at a location of the log. Returns the number of damaged ones. */
    private interface RunCheck {
        long of(ChunkId chunk, int first, int count, long location) throws InterruptedException;
    }

    /**
     * Returns the sectors that a chunk shares with the next older chunk of its family. This round
     * has already read them as part of that chunk.
     */
    private BitSet scrubbedBefore(long chunk) {
        var families = index.families();
        long family = families.familyOf(chunk);
        var shared = new BitSet();
        families.older(family, chunk)
                .findFirst()
                .ifPresent(
                        older ->
                                CommonRun.of(
                                                families.runs(family, chunk),
                                                families.runs(family, older))
                                        .stream()
                                        .filter(CommonRun::isShared)
                                        .forEach(
                                                common ->
                                                        shared.set(
                                                                common.run().first(),
                                                                common.run().end())));
        return shared;
    }

    private long scrub(ChunkId chunk, BitSet skipped, RunCheck check) throws InterruptedException {
        long found = 0;
        for (int from = skipped.nextClearBit(0);
                from < CHUNK_SECTORS_MAX;
                from = skipped.nextClearBit(from + LISTED_SECTORS)) {
            long[] words = locations(chunk, new SectorRun(from, LISTED_SECTORS));
            for (int i = 0; i < words.length / RunWords.WORDS; i++) {
                int end = RunWords.hasBytes(words, i) ? RunWords.end(words, i) : 0;
                for (int at = skipped.nextClearBit(RunWords.first(words, i));
                        at < end;
                        at = skipped.nextClearBit(at + SECTORS_MAX)) {
                    found +=
                            check.of(
                                    chunk,
                                    at,
                                    Math.min(SECTORS_MAX, end - at),
                                    RunWords.locationOf(words, i, at));
                }
            }
        }
        return found;
    }

    private long[] locations(ChunkId chunk, SectorRun run) {
        synchronized (index.lock(chunk)) {
            return index.locations(chunk, run);
        }
    }

    private long checkInRound(ChunkId chunk, int first, int count, long location)
            throws InterruptedException {
        long found = 0;
        try {
            found = check(chunk, first, count, location);
        } catch (BudgetExceededException e) {
            LOG.debug("some sectors of {} are not scrubbed", chunk, e);
        }
        if (pause(pauseNs(count))) {
            throw new InterruptedException("stopped");
        }
        return found;
    }

    private long pauseNs(int sectors) {
        long bytes = (long) sectors * Payload.STORED_SECTOR_BYTES;
        return bytesPerSecond == 0 ? 0 : bytes * TimeUnit.SECONDS.toNanos(1) / bytesPerSecond;
    }

    private long check(ChunkId chunk, int first, int count, long location)
            throws InterruptedException {
        var segment = store.log().segment(LogPosition.segment(location));
        if (location >= store.commit().durablePosition() || segment == null || !segment.retain()) {
            // The bytes are not written yet, or compaction has moved them and checked the copy.
            return 0;
        }
        long found = 0;
        try {
            var bytes = pool.allocate(count * Payload.STORED_SECTOR_BYTES, MEMORY_TIMEOUT_MS);
            try {
                segment.readFully(bytes.bytes(), LogPosition.offset(location));
                int bad = StoredSectors.firstBad(bytes.bytes(), 0);
                while (bad < count) {
                    found += mark(chunk, first + bad, 1, locationOf(location, bad));
                    bad = StoredSectors.firstBad(bytes.bytes(), bad + 1);
                }
            } finally {
                bytes.release();
            }
        } catch (SegmentUnavailableException e) {
            throw new BudgetExceededException(e.getMessage() + "; nothing is damaged");
        } catch (IOException e) {
            limited.say("disk", "The disk cannot read %s: %s".formatted(chunk, e.getMessage()));
            found += mark(chunk, first, count, location);
        } finally {
            segment.release();
        }
        return found;
    }

    private static long locationOf(long location, int index) {
        return location + (long) index * Payload.STORED_SECTOR_BYTES;
    }

    /** Marks the sectors in all chunks that share them. */
    private long mark(ChunkId chunk, int first, int count, long location) {
        var families = index.families();
        long family = families.familyOf(chunk.value());
        synchronized (families.lock(family)) {
            return families.members(family)
                    .map(member -> markOne(new ChunkId(member), first, count, location))
                    .sum();
        }
    }

    private long markOne(ChunkId chunk, int first, int count, long location) {
        if (!index.markDamaged(chunk.value(), first, count, location)) {
            return 0;
        }
        limited.say(
                chunk,
                "sector %d of %s is damaged at %s; another replica will repair it"
                        .formatted(first, chunk, LogPosition.describe(location)));
        damaged.add(count);
        return count;
    }

    /** Sectors found damaged since the start. */
    public long damagedSectorCount() {
        return damaged.sum();
    }

    /** Returns whether the scrubber has to stop. */
    private boolean pause(long ns) throws InterruptedException {
        return stopped.await(ns, TimeUnit.NANOSECONDS);
    }

    @Override
    public void close() {
        stopped.countDown();
        try {
            ended.await();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
