package org.keelfs.node.store;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.io.IOException;
import java.util.ArrayList;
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
 * Appends records to the log and makes them durable: one thread takes everything that waits, writes
 * it, syncs it once, and then runs what waited for it. A record gets its position at once; actions
 * that depend on it wait with {@link #onDurable}. A caller that is alone commits itself if the disk
 * is quick.
 *
 * <p>Guarded by {@code lock}. Only the thread that holds {@code files} touches files; it takes
 * {@code files} first.
 */
public final class GroupCommit implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(GroupCommit.class);

    /**
     * Appended bytes that start a commit although no caller waits yet. Writing then overlaps with
     * receiving.
     */
    private static final int EAGER_BYTES = 4 << 20;

    /**
     * After this quiet time a mark in the log proves what was durable. Longer than a pause under
     * load.
     */
    private static final long MARK_DELAY_NS = 5_000_000;

    /** Longest batch that a caller commits itself. The caller may be an event loop. */
    private static final int OWN_BYTES_MAX = 64 << 10;

    private final SegmentLog log;
    private final long inFlightBytesMax;
    private final Consumer<Throwable> onFatal;
    private final CountDownLatch ended = new CountDownLatch(1);

    private final ReentrantLock files = new ReentrantLock();
    private final ReentrantLock lock = new ReentrantLock();
    private final Condition work = lock.newCondition();

    @GuardedBy("lock")
    private List<SegmentLog.PendingRecord> queue = new ArrayList<>();

    @GuardedBy("lock")
    private List<Waiter> waiters = new ArrayList<>();

    @GuardedBy("lock")
    private long queuedBytes;

    @GuardedBy("lock")
    private long awaited;

    @GuardedBy("lock")
    private boolean closing;

    /** Time of the last commit, or 0 while the log ends with a mark. */
    private final AtomicLong unmarkedSinceNs = new AtomicLong();

    private final AtomicLong inFlightBytes = new AtomicLong();
    private final AtomicLong appendedBytes = new AtomicLong();

    private volatile long appended;
    private volatile long durable;
    private volatile @Nullable Throwable failure;

    // Counters for metrics.
    private final LatencyHistogram commits = new LatencyHistogram();
    private final LongAdder bytes = new LongAdder();

    private record Waiter(long position, Runnable action) {}

    /**
     * Starts the committer.
     *
     * @param durable position up to which the recovered log is durable
     * @param inFlightBytesMax limit of bytes that are appended but not durable; see {@link
     *     #hasRoom}
     * @param onFatal called once when a write or sync fails; nothing is answered after that
     */
    GroupCommit(
            SegmentLog log,
            long durable,
            long inFlightBytesMax,
            StoreThreads threads,
            Consumer<Throwable> onFatal) {
        this.log = log;
        this.durable = durable;
        this.appended = durable;
        this.inFlightBytesMax = inFlightBytesMax;
        this.onFatal = onFatal;
        threads.start("store-committer", this::run);
    }

    /**
     * Appends a record. The order of calls is the order of the log. Never waits for the disk.
     *
     * @param payload its stored sectors; the log takes over one count of each
     * @return the record's position
     */
    public long append(LogRecord record, PayloadBuffer... payload) {
        var entry = SegmentLog.PendingRecord.of(record, payload);
        lock.lock();
        try {
            checkAlive();
            log.location(entry);
            enqueue(entry);
            queuedBytes += entry.recordBytes();
            if (queuedBytes >= EAGER_BYTES) {
                work.signal();
            }
            return record.position();
        } finally {
            lock.unlock();
        }
    }

    /** Appends a record, and takes one more count of each payload. */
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
        queue.add(entry);
        var _ = inFlightBytes.addAndGet(entry.recordBytes());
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
     * Runs the action when the log is durable up to the position: now and on this thread if it is
     * already durable or quick to sync, otherwise on the committer's thread, where it must not
     * block. The action never runs if the store fails before. Not for threads that are interrupted.
     */
    public void onDurable(long position, Runnable action) {
        if (position > durable) {
            commitAlone();
        }
        afterCommit(position, action);
    }

    private void afterCommit(long position, Runnable action) {
        if (position > durable) {
            lock.lock();
            try {
                checkAlive();
                Invariant.check(position <= appended, "waits for what was appended");
                if (position > durable) {
                    waiters.add(new Waiter(position, action));
                    awaited = Math.max(awaited, position);
                    work.signal();
                    return;
                }
            } finally {
                lock.unlock();
            }
        }
        action.run();
    }

    /**
     * Commits on this thread, unless others wait too or the disk is slow. Waking the committer, and
     * the event loop for the reply, costs more than a quick sync.
     */
    private void commitAlone() {
        if (!log.syncsQuickly() || files.isHeldByCurrentThread() || !files.tryLock()) {
            return;
        }
        try {
            List<SegmentLog.PendingRecord> batch;
            lock.lock();
            try {
                if (closing || !waiters.isEmpty() || queuedBytes > OWN_BYTES_MAX) {
                    return;
                }
                batch = takeQueue();
            } finally {
                lock.unlock();
            }
            commit(batch);
        } catch (Throwable e) {
            fail(e);
        } finally {
            files.unlock();
        }
    }

    /**
     * Waits until the log is durable up to the position. The committer commits: an interrupt of
     * this thread would close the log's file.
     */
    public void awaitDurable(long position) throws InterruptedException {
        var done = new CountDownLatch(1);
        afterCommit(position, done::countDown);
        while (!done.await(100, TimeUnit.MILLISECONDS)) {
            checkAlive();
        }
    }

    /** Whether this many more bytes stay within the limit of bytes in flight. */
    public boolean hasRoom(long moreBytes) {
        long now = inFlightBytes.get();
        // One frame always passes. Otherwise a limit below its size would stop everything.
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
        return durable;
    }

    /** Bytes appended since the start. */
    public long appendedBytes() {
        return appendedBytes.get();
    }

    /** Bytes appended and not durable yet. */
    public long inFlightBytes() {
        return inFlightBytes.get();
    }

    /** Times of all commits since the start. */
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

    private void run() {
        try {
            boolean last = false;
            while (!last) {
                boolean quiet = awaitWork();
                files.lock();
                try {
                    last = commitWaiting(quiet);
                } finally {
                    files.unlock();
                }
            }
        } catch (Throwable e) {
            fail(e);
        } finally {
            ended.countDown();
        }
    }

    /** Returns true when the log is closed. */
    @GuardedBy("files")
    private boolean commitWaiting(boolean quiet) throws IOException {
        List<SegmentLog.PendingRecord> batch;
        boolean last;
        lock.lock();
        try {
            if (failure != null) {
                return true;
            }
            last = closing && queue.isEmpty();
            if ((quiet && queue.isEmpty()) || last) {
                addMark();
            }
            batch = takeQueue();
        } finally {
            lock.unlock();
        }
        if (last || !isMark(batch)) {
            commit(batch);
        } else {
            // No caller waits for a mark. The mark becomes durable with the next record.
            log.writeOnly(batch.getFirst(), durable);
            giveBack(batch);
            // A mark is not followed by another mark: an idle log stays as it is.
            unmarkedSinceNs.set(0);
        }
        return last;
    }

    @GuardedBy("lock")
    private List<SegmentLog.PendingRecord> takeQueue() {
        List<SegmentLog.PendingRecord> batch = queue;
        queue = new ArrayList<>();
        queuedBytes = 0;
        return batch;
    }

    private static boolean isMark(List<SegmentLog.PendingRecord> batch) {
        return batch.size() == 1 && batch.getFirst().record().kind() == LogRecord.Kind.COMMIT_MARK;
    }

    /** Waits for records to commit. Returns true when the log became quiet instead. */
    private boolean awaitWork() throws InterruptedException {
        lock.lock();
        try {
            while (awaited <= durable && queuedBytes < EAGER_BYTES && !closing && failure == null) {
                long since = unmarkedSinceNs.get();
                long left = since + MARK_DELAY_NS - System.nanoTime();
                if (since == 0) {
                    work.await();
                } else if (left <= 0 && queue.isEmpty()) {
                    return true;
                } else {
                    long _ = work.awaitNanos(left > 0 ? left : MARK_DELAY_NS);
                }
            }
            return false;
        } finally {
            lock.unlock();
        }
    }

    @GuardedBy("lock")
    private void addMark() {
        var entry = SegmentLog.PendingRecord.of(LogRecord.commitMark(), new PayloadBuffer[0]);
        log.location(entry);
        enqueue(entry);
    }

    private void commit(List<SegmentLog.PendingRecord> batch) throws IOException {
        long startNs = System.nanoTime();
        if (!batch.isEmpty()) {
            log.writeAndSync(batch, durable);
        } else {
            // A caller waits for a mark that was written but not synced.
            log.syncWritten();
        }
        long syncNs = System.nanoTime() - startNs;
        List<Runnable> released = new ArrayList<>();
        long end = batch.isEmpty() ? log.writtenEnd() : batch.getLast().record().position();
        long batchBytes = giveBack(batch);
        lock.lock();
        try {
            durable = end;
            if (!batch.isEmpty() && unmarkedSinceNs.getAndSet(System.nanoTime() | 1) == 0) {
                // The committer writes a mark later.
                work.signal();
            }
            var still = new ArrayList<Waiter>();
            for (var waiter : waiters) {
                if (waiter.position() <= end) {
                    released.add(waiter.action());
                } else {
                    still.add(waiter);
                }
            }
            waiters = still;
        } finally {
            lock.unlock();
        }
        commits.add(syncNs);
        bytes.add(batchBytes);
        for (var action : released) {
            runGuarded(action);
        }
    }

    /** Releases the buffers of a written batch. Its bytes are not in flight any more. */
    private long giveBack(List<SegmentLog.PendingRecord> batch) {
        long batchBytes = 0;
        for (var entry : batch) {
            batchBytes += entry.recordBytes();
            for (var payload : entry.payload()) {
                payload.release();
            }
        }
        var _ = inFlightBytes.addAndGet(-batchBytes);
        return batchBytes;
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
            failure = e;
            work.signal();
            waiters.clear();
            for (var entry : queue) {
                for (var payload : entry.payload()) {
                    payload.release();
                }
            }
            queue.clear();
        } finally {
            lock.unlock();
        }
        LOG.error(
                "the store failed while writing its log; it stops and retries nothing: {}",
                e.toString(),
                e);
        onFatal.accept(e);
    }

    /** Makes all appended records durable, adds a mark, and ends the thread. */
    @Override
    public void close() {
        lock.lock();
        try {
            closing = true;
            work.signal();
        } finally {
            lock.unlock();
        }
        boolean interrupted = false;
        while (true) {
            try {
                ended.await();
                break;
            } catch (InterruptedException e) {
                interrupted = true;
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
