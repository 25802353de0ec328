package org.keelfs.node.store;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.metrics.LatencyHistogram;
import org.keelfs.register.ValueRun;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Appends records to the log and makes them durable, using one sync for all waiting records so that
 * concurrent requests share its cost. A record gets its log position immediately; actions that
 * depend on its durability wait with {@link #onDurable}.
 *
 * <p>Two committer threads take their steps from {@link CommitQueue}, so that one can write while
 * the other syncs. A committer that has written also syncs if no sync is running, so a single
 * request involves only one of them. If a caller is the only one waiting and the disk is fast, it
 * commits on its own thread.
 *
 * <p>Guarded by {@code lock}, which is never held during disk I/O.
 */
public final class GroupCommit implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(GroupCommit.class);

    /**
     * Idle time after which a commit mark is appended, which proves to recovery what was durable.
     * It is longer than the pauses that occur under load.
     */
    private static final long MARK_DELAY_NS = 5_000_000;

    private final SegmentLog log;
    private final long inFlightBytesMax;
    private final Consumer<Throwable> onFatal;

    private final ReentrantLock lock = new ReentrantLock();

    /** The first committer waits here. It also writes the marks. */
    private final Condition firstWork = lock.newCondition();

    /** The second committer is woken only while the first is busy. */
    private final Condition secondWork = lock.newCondition();

    private final Condition stepEnded = lock.newCondition();
    private final CommitQueue queue;

    @GuardedBy("lock")
    private int runningSteps;

    @GuardedBy("lock")
    private boolean closed;

    /** Time of the last commit, or 0 while the log ends with a commit mark. */
    @GuardedBy("lock")
    private long unmarkedSinceNs;

    private final AtomicLong inFlightBytes = new AtomicLong();
    private final AtomicLong appendedBytes = new AtomicLong();

    private volatile long appended;
    private volatile @Nullable Throwable failure;

    // Counters for metrics.
    private final LatencyHistogram commits = new LatencyHistogram();
    private final LongAdder bytes = new LongAdder();

    /**
     * Starts the committers.
     *
     * @param durable position up to which the recovered log is durable
     * @param inFlightBytesMax limit of bytes that are appended but not durable; see {@link
     *     #hasCapacity}
     * @param onFatal called once when a write or sync fails; no request gets a reply after that
     */
    GroupCommit(
            SegmentLog log,
            long durable,
            long inFlightBytesMax,
            StoreThreads threads,
            Consumer<Throwable> onFatal) {
        this.log = log;
        this.queue = new CommitQueue(durable);
        this.appended = durable;
        this.inFlightBytesMax = inFlightBytesMax;
        this.onFatal = onFatal;
        threads.start("store-committer", () -> run(true));
        threads.start("store-committer", () -> run(false));
    }

    /**
     * Appends a record. The order of calls is the order of the log. Never waits for the disk.
     *
     * @param payload its stored sectors; the log takes ownership of one reference to each buffer
     * @return the record's position
     */
    public long append(LogRecord record, PayloadBuffer... payload) {
        var entry = SegmentLog.PendingRecord.of(record, payload);
        lock.lock();
        try {
            checkAlive();
            enqueue(entry);
            wakeCommitter();
            return record.position();
        } finally {
            lock.unlock();
        }
    }

    /**
     * Appends a record and retains each payload buffer, so that the caller keeps its own
     * references.
     */
    public long appendRetained(LogRecord record, List<ValueRun> values) {
        PayloadBuffer[] payload = LogRecord.payload(values);
        for (var buffer : payload) {
            var _ = buffer.retain();
        }
        try {
            return append(record, payload);
        } catch (RuntimeException e) {
            for (var buffer : payload) {
                buffer.release();
            }
            throw e;
        }
    }

    @GuardedBy("lock")
    private void enqueue(SegmentLog.PendingRecord entry) {
        log.location(entry);
        queue.add(entry);
        var _ = inFlightBytes.addAndGet(entry.inFlightBytes());
        var _ = appendedBytes.addAndGet(entry.recordBytes());
        appended = entry.record().position();
    }

    /** Begins a new segment, so that the present one can be compacted. */
    void beginSegment() {
        lock.lock();
        try {
            checkAlive();
            log.endSegment();
            addMark();
        } finally {
            lock.unlock();
        }
    }

    /**
     * Runs the action when the log is durable up to the position: immediately on this thread if the
     * log is already durable or can be synced quickly, otherwise on a committer thread, where it
     * must not block. The action never runs if the store fails first. Must not be called from a
     * thread that may be interrupted.
     */
    public void onDurable(long position, Runnable action) {
        if (position > queue.durable()) {
            commitAlone();
        }
        afterCommit(position, action);
    }

    /**
     * Runs the action when the log is durable up to the position. Unlike {@link #onDurable}, this
     * never performs disk I/O on the calling thread.
     */
    public void afterCommit(long position, Runnable action) {
        if (position > queue.durable()) {
            lock.lock();
            try {
                checkAlive();
                Invariant.check(position <= appended, "waits for what was appended");
                if (position > queue.durable()) {
                    queue.addWaiter(position, action);
                    wakeCommitter();
                    return;
                }
            } finally {
                lock.unlock();
            }
        }
        action.run();
    }

    /**
     * Commits on this thread, unless others are waiting too or the disk is slow. Waking the
     * committer, and then the event loop for the reply, costs more than a fast sync.
     */
    private void commitAlone() {
        if (!log.syncsQuickly()) {
            return;
        }
        CommitQueue.Work work;
        lock.lock();
        try {
            if (hasEnded() || !queue.isSmallAndAlone()) {
                return;
            }
            work = begin(CommitQueue.Step.WRITE_AND_SYNC);
        } finally {
            lock.unlock();
        }
        perform(work, true);
    }

    /**
     * Waits until the log is durable up to the position. The I/O is left to a committer thread,
     * because an interrupt of this thread would close the log's file.
     */
    public void awaitDurable(long position) throws InterruptedException {
        var done = new CountDownLatch(1);
        afterCommit(position, done::countDown);
        while (!done.await(100, TimeUnit.MILLISECONDS)) {
            checkAlive();
        }
    }

    /** Whether this many more bytes stay within the limit of bytes in flight. */
    public boolean hasCapacity(long moreBytes) {
        long now = inFlightBytes.get();
        // A single frame is always admitted, because otherwise a limit below its size would block
        // all writes.
        return now == 0 || now + moreBytes <= inFlightBytesMax;
    }

    /** Whether half of the limit of bytes in flight is used. */
    public boolean isCrowded() {
        return inFlightBytes.get() > inFlightBytesMax / 2;
    }

    /** Position of the last record appended. */
    public long appendedPosition() {
        return appended;
    }

    /** Position up to which everything is durable. */
    public long durablePosition() {
        return queue.durable();
    }

    /** Bytes appended since the start. */
    public long appendedBytes() {
        return appendedBytes.get();
    }

    /** Bytes appended and not durable yet. */
    public long inFlightBytes() {
        return inFlightBytes.get();
    }

    /** Latencies of all commits since the start. */
    public LatencyHistogram commits() {
        return commits;
    }

    /** Bytes made durable since the start. */
    public long byteCount() {
        return bytes.sum();
    }

    public boolean isFailed() {
        return failure != null;
    }

    private void checkAlive() {
        var cause = failure;
        if (cause != null) {
            throw new StoreFailedException("the store has failed: " + cause.getMessage(), cause);
        }
    }

    @GuardedBy("lock")
    private boolean hasEnded() {
        return closed || failure != null;
    }

    /** Wakes a committer if a step can begin. */
    @GuardedBy("lock")
    private void wakeCommitter() {
        if (queue.next() != null) {
            (lock.hasWaiters(firstWork) ? firstWork : secondWork).signal();
        }
    }

    private void run(boolean first) {
        try {
            for (var work = awaitWork(first); work != null; work = awaitWork(first)) {
                perform(work, false);
            }
        } catch (Throwable e) {
            fail(e);
        }
    }

    /** Begins the next step. Returns null when the log is closed or has failed. */
    private CommitQueue.@Nullable Work awaitWork(boolean first) throws InterruptedException {
        lock.lock();
        try {
            while (!hasEnded()) {
                var step = queue.next();
                if (step != null) {
                    return begin(step);
                }
                long leftNs = unmarkedSinceNs + MARK_DELAY_NS - System.nanoTime();
                if (!first || unmarkedSinceNs == 0) {
                    (first ? firstWork : secondWork).await();
                } else if (leftNs <= 0 && queue.isIdle()) {
                    addMark();
                    // A mark is not followed by another mark: an idle log stays as it is.
                    unmarkedSinceNs = 0;
                } else {
                    long _ = firstWork.awaitNanos(leftNs > 0 ? leftNs : MARK_DELAY_NS);
                }
            }
            return null;
        } finally {
            lock.unlock();
        }
    }

    @GuardedBy("lock")
    private void addMark() {
        enqueue(SegmentLog.PendingRecord.of(LogRecord.commitMark(), new PayloadBuffer[0]));
    }

    @GuardedBy("lock")
    private CommitQueue.Work begin(CommitQueue.Step step) {
        var work = queue.begin(step);
        runningSteps++;
        wakeCommitter();
        return work;
    }

    /**
     * @param byCaller whether this is a caller's thread rather than a committer, and so will not
     *     take the next step
     */
    private void perform(CommitQueue.Work work, boolean byCaller) {
        try {
            long startNs = System.nanoTime();
            if (work.step() != CommitQueue.Step.SYNC) {
                write(work);
            }
            if (work.step().syncs()) {
                log.sync();
                commits.add(System.nanoTime() - startNs);
                onSynced(work).forEach(GroupCommit::runGuarded);
            }
        } catch (Throwable e) {
            fail(e);
        }
        lock.lock();
        try {
            if (work.step().syncs()) {
                queue.onAnswered();
            }
            runningSteps--;
            stepEnded.signalAll();
            if (byCaller) {
                wakeCommitter();
            }
        } finally {
            lock.unlock();
        }
    }

    private void write(CommitQueue.Work work) throws IOException {
        if (work.step() == CommitQueue.Step.CREATE) {
            log.create(work.segment());
        } else {
            log.write(work.segment(), work.batch(), queue.durable());
            work.batch().forEach(SegmentLog.PendingRecord::release);
        }
        lock.lock();
        try {
            queue.onWritten(work);
            if (work.step().syncs()) {
                wakeCommitter();
            }
        } finally {
            lock.unlock();
        }
    }

    /** Returns the actions that waited for this sync. */
    private List<Runnable> onSynced(CommitQueue.Work work) {
        lock.lock();
        try {
            if (failure != null) {
                return List.of();
            }
            var _ = inFlightBytes.addAndGet(-work.bytes());
            bytes.add(work.bytes());
            if (work.bytes() > 0) {
                if (unmarkedSinceNs == 0) {
                    firstWork.signal();
                }
                unmarkedSinceNs = System.nanoTime() | 1;
            }
            return queue.onSynced(work);
        } finally {
            lock.unlock();
        }
    }

    private static void runGuarded(Runnable action) {
        try {
            action.run();
        } catch (RuntimeException e) {
            LOG.error("a reply could not be sent after its commit", e);
        }
    }

    private void fail(Throwable e) {
        lock.lock();
        try {
            if (failure != null) {
                return;
            }
            failure = e;
            queue.clear();
            wakeAll();
        } finally {
            lock.unlock();
        }
        LOG.error(
                "the store failed while writing its log; it stops and retries nothing: {}",
                e.toString(),
                e);
        onFatal.accept(e);
    }

    @GuardedBy("lock")
    private void wakeAll() {
        firstWork.signal();
        secondWork.signal();
        stepEnded.signalAll();
    }

    /** Makes all appended records durable, adds a commit mark, and stops the committers. */
    @Override
    public void close() {
        lock.lock();
        try {
            commitAppended();
            if (!hasEnded()) {
                addMark();
                commitAppended();
            }
            closed = true;
            wakeAll();
            while (runningSteps > 0) {
                stepEnded.awaitUninterruptibly();
            }
        } finally {
            lock.unlock();
        }
    }

    @GuardedBy("lock")
    private void commitAppended() {
        long position = appended;
        if (position > queue.durable()) {
            queue.addWaiter(position, () -> {});
            wakeCommitter();
        }
        while (position > queue.durable() && !hasEnded()) {
            stepEnded.awaitUninterruptibly();
        }
    }
}
