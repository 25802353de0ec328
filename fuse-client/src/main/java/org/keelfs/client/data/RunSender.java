package org.keelfs.client.data;

import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Deadlines;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.buffer.BudgetExceededException;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.quorum.ChunkIo;
import org.keelfs.client.quorum.ChunkIo.ChunkLookup;
import org.keelfs.client.quorum.ChunkIo.LookupResult;
import org.keelfs.client.quorum.OpenChunk;
import org.keelfs.client.quorum.StaleChunkException;
import org.keelfs.crypto.ChunkKey;
import org.keelfs.crypto.SectorCipher;
import org.keelfs.model.InodeId;
import org.keelfs.model.Payload;
import org.keelfs.model.Timestamp;

/**
 * Writes dirty runs to the storage nodes. It fetches all their layouts in one call, and then
 * encrypts and sends as many at once as the file's window allows. The thread that receives a result
 * applies it to the pages. Thread-safe.
 */
final class RunSender {
    /**
     * The maximum number of sectors of one file in flight, which is a little more than the widest
     * window to a node. Each file has its own window, so that other files proceed when its nodes
     * are unreachable. {@link DataParts#ciphertexts} limits all files together.
     */
    static final int WINDOW_SECTORS = 26 * RunSplitter.RUN_SECTORS_MAX;

    /**
     * The maximum number of runs of one file in flight. A small run costs a node far more than its
     * size suggests, and the fsync of another file queues behind all of them.
     */
    static final int WINDOW_RUNS = 1_024;

    /**
     * The maximum number of runs in flight for a file's background write-back while applications
     * wait for the flushes of other files.
     */
    static final int YIELDING_RUNS = 32;

    /** An application that has flushed a file will probably flush the next one within this time. */
    private static final long YIELD_NS = 500_000_000;

    /**
     * A run older than this no longer yields to other files, because its bytes also have to become
     * durable.
     */
    private static final long YIELDING_AGE_MAX_NS = 2_000_000_000L;

    /**
     * Runs with at most this many sectors in total are sent in one network frame. With more, it is
     * better to let the nodes work while the rest is being encrypted.
     */
    private static final int TOGETHER_SECTORS_MAX = 64;

    private final DataParts parts;
    private final ChunkIo io;
    private final Semaphore dirtyPermits;
    private final DataStatistics statistics;
    private volatile @Nullable LatestFlush latestFlush;

    private record LatestFlush(InodeId inode, long atNs) {}

    record ChunkOf(InodeId inode, long index) {}

    RunSender(DataParts parts, Semaphore dirtyPermits, DataStatistics statistics) {
        this.parts = parts;
        this.io = parts.io();
        this.dirtyPermits = dirtyPermits;
        this.statistics = statistics;
    }

    /**
     * Sends runs, and returns when all of them are in flight or have failed. Failures are reported
     * through their operations.
     */
    void send(List<FlushOp> ops, long deadlineNs) {
        var chunks = open(ops);
        boolean few =
                ops.size() > 1
                        && ops.stream().mapToLong(FlushOp::count).sum() <= TOGETHER_SECTORS_MAX;
        if (few && chunks.values().stream().allMatch(CompletableFuture::isDone)) {
            ops.forEach(op -> op.isHeldBack = true);
            io.together(() -> send(ops, chunks, deadlineNs));
        } else {
            send(ops, chunks, deadlineNs);
        }
    }

    /**
     * Sends runs to the chunks that {@link #open} returned, and returns when all of them are in
     * flight or have failed.
     */
    void send(
            List<FlushOp> ops,
            Map<ChunkOf, CompletableFuture<LookupResult>> chunks,
            long deadlineNs) {
        for (FlushOp op : ops) {
            op.deadlineNs = deadlineNs;
            LookupResult opened;
            try {
                var chunk = chunks.get(new ChunkOf(op.file.inode, op.where.chunkIndex()));
                opened = awaitLayout(op, Objects.requireNonNull(chunk));
                acquire(op);
            } catch (FsException e) {
                end(op, e, 0);
                continue;
            }
            write(op, opened);
        }
    }

    /** Waits for all operations and returns the first failure. */
    @Nullable FsException await(Collection<FlushOp> ops, long deadlineNs) {
        @Nullable FsException first = null;
        for (FlushOp op : ops) {
            try {
                parts.waits().await(op.done, deadlineNs, "write-back of " + op.file.inode);
            } catch (FsException e) {
                first = first == null ? e : first;
            }
        }
        return first;
    }

    /** Opens the chunks of all runs. One call gets the layouts. Does not wait. */
    Map<ChunkOf, CompletableFuture<LookupResult>> open(List<FlushOp> ops) {
        var chunks = new HashMap<ChunkOf, CompletableFuture<LookupResult>>();
        var wants = new LinkedHashMap<ChunkOf, ChunkLookup>();
        for (FlushOp op : ops) {
            var chunk = new ChunkOf(op.file.inode, op.where.chunkIndex());
            if (chunks.containsKey(chunk) || wants.containsKey(chunk)) {
                continue;
            }
            LookupResult known = io.known(chunk.inode, chunk.index, ChunkIo.Use.CHANGE);
            if (known == null || known.chunk() == null || known.pack() != 0) {
                wants.put(chunk, want(chunk));
            } else {
                chunks.put(chunk, CompletableFuture.completedFuture(known));
            }
        }
        if (!wants.isEmpty()) {
            var opened = parts.openForWrites(List.copyOf(wants.values())).iterator();
            wants.keySet().forEach(chunk -> chunks.put(chunk, opened.next()));
        }
        return chunks;
    }

    private ChunkLookup want(ChunkOf chunk) {
        return ChunkLookup.create(chunk.inode, chunk.index, parts.keys().newWrapped());
    }

    /** Records that an application is starting to wait for a flush of this file. */
    void onFlush(FilePages file) {
        latestFlush = new LatestFlush(file.inode, System.nanoTime());
    }

    /** The part of its file's window that a run takes. */
    private int weight(FlushOp op) {
        boolean yields =
                !op.isHeldBack
                        && System.nanoTime() - op.sinceNs < YIELDING_AGE_MAX_NS
                        && latestFlush instanceof LatestFlush other
                        && System.nanoTime() - other.atNs < YIELD_NS
                        && !other.inode.equals(op.file.inode)
                        && op.file.schedule.waiters.get() == 0;
        return Math.max(op.count(), WINDOW_SECTORS / (yields ? YIELDING_RUNS : WINDOW_RUNS));
    }

    private void acquire(FlushOp op) {
        op.permits = weight(op);
        try {
            Deadlines.TimedWait window =
                    (time, unit) -> op.file.window.tryAcquire(op.permits, time, unit);
            if (!parts.deadlines().await(op.deadlineNs, window)) {
                throw new FsException(Errno.EIO, "nodes take no more writes");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new FsException(Errno.EINTR, "interrupted in write-back");
        }
    }

    /** Encrypts and sends a run, which holds its share of the window until it finishes. */
    private void write(FlushOp op, LookupResult opened) {
        try {
            if (op.file.gone) {
                // The lease of these bytes is lost. The layout may already belong to the next lease
                // (R6).
                throw new FsException(Errno.EIO, op.file.inode + ": its lease is gone");
            }
            OpenChunk chunk = opened.chunk();
            if (chunk == null) {
                throw new FsException(Errno.ESTALE, op.file.inode + " is deleted");
            }
            if (op.count() == RunSplitter.RUN_SECTORS_MAX) {
                op.file.schedule.windowRuns = chunk.writeWindow();
            }
            Timestamp timestamp = io.nextTimestamp(chunk);
            PayloadBuffer stored = encrypt(op, chunk, timestamp);
            Waits.forget(
                    io.write(chunk, op.where.run(), timestamp, stored, op.file.doubtful::addAndGet)
                            .whenComplete((delta, thrown) -> onWritten(op, delta, thrown)));
        } catch (RuntimeException e) {
            finish(op, 0, Waits.failure(e, "write-back of " + op.file.inode));
        }
    }

    private PayloadBuffer encrypt(FlushOp op, OpenChunk chunk, Timestamp timestamp) {
        ChunkKey key = parts.keys().forWrites(chunk);
        PayloadBuffer stored = allocate(op);
        try (SectorCipher.Pass pass = parts.cipher().begin()) {
            var target = stored.bytes();
            pass.use(key, chunk.keyId(), timestamp);
            for (int i = 0; i < op.count(); i++) {
                pass.encrypt(
                        op.where.run().first() + i,
                        parts.pool().slab(op.frames[i]),
                        PagePool.at(op.frames[i]),
                        target,
                        i * Payload.STORED_SECTOR_BYTES);
            }
        } catch (RuntimeException e) {
            stored.release();
            throw e;
        }
        return stored;
    }

    private PayloadBuffer allocate(FlushOp op) {
        while (true) {
            try {
                long leftMs = parts.deadlines().leftNs(op.deadlineNs) / 1_000_000;
                return parts.ciphertexts()
                        .allocate(op.count() * Payload.STORED_SECTOR_BYTES, Math.max(0, leftMs));
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new FsException(Errno.EINTR, "interrupted in write-back");
            } catch (BudgetExceededException e) {
                if (parts.deadlines().isOver(op.deadlineNs)) {
                    throw new FsException(
                            Errno.EIO, "no free send buffer: the storage nodes are too slow", e);
                }
            }
        }
    }

    /** Runs on an event loop. Work that may wait goes to a worker. */
    private void onWritten(FlushOp op, @Nullable Integer delta, @Nullable Throwable thrown) {
        if (thrown == null) {
            int change = delta == null ? 0 : delta;
            if (op.file.lock.tryLock()) {
                try {
                    finish(op, change, null);
                } finally {
                    op.file.lock.unlock();
                }
            } else {
                parts.workers().execute(() -> finish(op, change, null));
            }
            return;
        }
        parts.workers().execute(() -> onFailed(op, thrown));
    }

    private void onFailed(FlushOp op, Throwable thrown) {
        if (!(Futures.cause(thrown) instanceof StaleChunkException)
                || parts.deadlines().isOver(op.deadlineNs)) {
            finish(op, 0, Waits.failure(thrown, "write-back of " + op.file.inode));
            return;
        }
        try {
            var chunk = new ChunkOf(op.file.inode, op.where.chunkIndex());
            var opened = parts.openForWrites(List.of(want(chunk))).getFirst();
            write(op, awaitLayout(op, opened));
        } catch (RuntimeException e) {
            finish(op, 0, Waits.failure(e, "write-back of " + op.file.inode));
        }
    }

    private void finish(FlushOp op, int allocatedDelta, @Nullable FsException failure) {
        op.file.window.release(op.permits);
        end(op, failure, allocatedDelta);
    }

    /** Applies the result of a write-back to the pages, and completes the operation. */
    private void end(FlushOp op, @Nullable FsException failure, int allocatedDelta) {
        var freed = new PageList(0);
        int cleaned;
        try (var _ = op.file.lock.hold()) {
            cleaned = op.file.finish(op, failure == null, freed);
            op.file.allocatedDelta += allocatedDelta;
        }
        parts.cache().give(freed);
        dirtyPermits.release(cleaned);
        if (failure == null) {
            statistics.onStored();
            parts.dirtyLimit().onStored((long) op.count() * RunSplitter.SECTOR);
            op.done.complete(null);
        } else {
            if (failure.errno() == Errno.ENOSPC) {
                statistics.onNoSpace();
            }
            op.done.completeExceptionally(failure);
        }
    }

    /**
     * Waits for the chunk to be opened. The write's deadline may pass before that of the opening,
     * in which case the error says what it was waiting for.
     */
    private LookupResult awaitLayout(FlushOp op, CompletableFuture<LookupResult> opened) {
        try {
            if (!opened.isDone()) {
                var _ =
                        parts.waits()
                                .await(
                                        CompletableFuture.anyOf(opened, op.file.abandoned),
                                        op.deadlineNs,
                                        "layout");
                FsException.require(
                        opened.isDone(), Errno.EIO, op.file.inode + ": its lease is gone");
            }
            return parts.waits().await(opened, op.deadlineNs, "layout");
        } catch (FsException e) {
            String why = parts.io().delay(op.file.inode, op.where.chunkIndex());
            if (opened.isCompletedExceptionally()) {
                throw Waits.failure(opened.exceptionNow(), "layout");
            }
            throw why == null ? e : new FsException(e.errno(), e.getMessage() + ": " + why, e);
        }
    }
}
