package org.keelfs.node.store;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The scheduling state of the group commit: it holds the records and callers that are waiting for
 * the log, and decides the next disk operation. One write and one sync may run at the same time.
 * The lock of {@link GroupCommit} guards everything but {@link #durable}.
 *
 * <ul>
 *   <li>Records are written in log order, so {@code durable <= written}.
 *   <li>A sync covers only the records that were written before it began.
 *   <li>The first byte of a segment is written only after the previous segment is durable, so only
 *       one file has unsynced bytes.
 *   <li>The directory entry of a segment is durable before its first byte is written.
 * </ul>
 */
final class CommitQueue {
    /**
     * This many queued bytes start a commit even if no caller is waiting yet. It also limits the
     * size of one write, so that a sync can begin after it.
     */
    private static final int BATCH_BYTES = 4 << 20;

    /**
     * Up to this many bytes are written by the thread that then syncs them, because a second thread
     * would cost more than the write.
     */
    private static final int SMALL_BYTES_MAX = 64 << 10;

    private static final long NO_WAITER = Long.MAX_VALUE;

    private final ArrayDeque<SegmentLog.PendingRecord> records = new ArrayDeque<>();
    private final List<Waiter> waiters = new ArrayList<>();

    private long queuedBytes;

    /** Bytes that have been written, but for which no sync has begun. */
    private long unsyncedBytes;

    /** The lowest position that a caller waits for. */
    private long awaited = NO_WAITER;

    /** The last segment that has a file, or 0 before the first. */
    private int created;

    private boolean writing;
    private boolean syncing;
    private long written;
    private volatile long durable;

    private record Waiter(long position, Runnable action) {}

    /** What a thread does with the disk. */
    enum Step {
        /**
         * Creates the file of the next segment, concurrently with the last sync of the current
         * segment.
         */
        CREATE,
        WRITE,
        SYNC,
        WRITE_AND_SYNC;

        boolean syncs() {
            return this == SYNC || this == WRITE_AND_SYNC;
        }
    }

    /**
     * A step that has begun.
     *
     * @param batch records to write, all of one segment
     * @param end position up to which the log is written after this step, and durable if the step
     *     syncs
     * @param bytes of the batch; for a step that syncs, all bytes that it makes durable
     */
    record Work(
            Step step, int segment, List<SegmentLog.PendingRecord> batch, long end, long bytes) {}

    CommitQueue(long durable) {
        this.written = durable;
        this.durable = durable;
    }

    /** Position up to which everything is durable. Any thread. */
    long durable() {
        return durable;
    }

    void add(SegmentLog.PendingRecord entry) {
        records.add(entry);
        queuedBytes += entry.inFlightBytes();
    }

    void addWaiter(long position, Runnable action) {
        waiters.add(new Waiter(position, action));
        awaited = Math.min(awaited, position);
    }

    /** Whether no record is queued and no step runs. */
    boolean isIdle() {
        return records.isEmpty() && !writing && !syncing;
    }

    /**
     * Whether a small write and its sync are all that there is to do, and no other caller waits.
     */
    boolean isSmallAndAlone() {
        return waiters.isEmpty()
                && !syncing
                && unsyncedBytes == 0
                && queuedBytes <= SMALL_BYTES_MAX
                && canWrite();
    }

    /** The step that can begin now, or null. */
    @Nullable Step next() {
        boolean wanted = awaited != NO_WAITER || queuedBytes + unsyncedBytes >= BATCH_BYTES;
        // No caller waits for a commit mark, so it becomes durable with the next record.
        boolean onlyMarks = queuedBytes == 0 && !records.isEmpty();
        if (!wanted && !onlyMarks) {
            return null;
        }
        boolean small = wanted && queuedBytes <= SMALL_BYTES_MAX;
        if (!syncing && small && canWrite()) {
            return Step.WRITE_AND_SYNC;
        }
        if (!syncing
                && (awaited <= written || unsyncedBytes >= BATCH_BYTES || awaitsSegmentEnd())) {
            return Step.SYNC;
        }
        if (!small && canWrite()) {
            return Step.WRITE;
        }
        return !writing && !records.isEmpty() && firstSegment() != created ? Step.CREATE : null;
    }

    private boolean canWrite() {
        return !writing && !records.isEmpty() && firstSegment() == created && !awaitsSegmentEnd();
    }

    /** Whether the next record begins a segment, and the segment before it is not durable yet. */
    private boolean awaitsSegmentEnd() {
        return written > durable
                && !records.isEmpty()
                && firstSegment() != LogPosition.segment(written);
    }

    private int firstSegment() {
        return LogPosition.segment(records.getFirst().record().start());
    }

    Work begin(Step step) {
        int segment = step == Step.SYNC ? created : firstSegment();
        var batch = new ArrayList<SegmentLog.PendingRecord>();
        long end = written;
        long bytes = 0;
        boolean writes = step == Step.WRITE || step == Step.WRITE_AND_SYNC;
        while (writes && bytes < BATCH_BYTES && !records.isEmpty() && firstSegment() == segment) {
            var entry = records.removeFirst();
            batch.add(entry);
            bytes += entry.inFlightBytes();
            end = entry.record().position();
        }
        queuedBytes -= bytes;
        writing |= step != Step.SYNC;
        if (step.syncs()) {
            syncing = true;
            bytes += unsyncedBytes;
            unsyncedBytes = 0;
        }
        return new Work(step, segment, batch, end, bytes);
    }

    /** Records that the step has created its file or written its batch. */
    void onWritten(Work work) {
        writing = false;
        created = work.segment();
        written = work.end();
        if (!work.step().syncs()) {
            unsyncedBytes += work.bytes();
        }
    }

    /**
     * Returns the actions that waited for this sync. The next sync begins after {@link
     * #onAnswered}.
     */
    List<Runnable> onSynced(Work work) {
        durable = work.end();
        var released = new ArrayList<Runnable>();
        awaited = NO_WAITER;
        for (var waiter : waiters) {
            if (waiter.position() <= durable) {
                released.add(waiter.action());
            } else {
                awaited = Math.min(awaited, waiter.position());
            }
        }
        waiters.removeIf(waiter -> waiter.position() <= durable);
        return released;
    }

    void onAnswered() {
        syncing = false;
    }

    /** Releases the queued records and forgets the waiting callers, after the store has failed. */
    void clear() {
        records.forEach(SegmentLog.PendingRecord::release);
        records.clear();
        waiters.clear();
    }
}
