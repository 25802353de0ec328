package org.keelfs.client.data;

import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.client.data.RunSender.ChunkOf;
import org.keelfs.client.quorum.ChunkIo.LookupResult;
import org.keelfs.model.InodeId;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides when dirty runs are written back: on demand, when they reach a certain age, and when the
 * buffer fills up. Sequential writes are also flushed early, so that the nodes and the network work
 * while the application is still writing. {@link RunSender} does the sending. A failed write-back
 * leaves the sectors dirty, and is retried in the background. Thread-safe.
 */
final class Flusher {
    private static final Logger LOG = LoggerFactory.getLogger(Flusher.class);

    /**
     * This many completely dirty blocks start an early flush. They make 1 MiB, which is worth a
     * round trip.
     */
    static final int EARLY_BLOCKS = 4;

    /** The maximum number of early flushes that encrypt concurrently. */
    private static final int EARLY_TASKS_MAX =
            Math.clamp(Runtime.getRuntime().availableProcessors() / 2, 3, 8);

    /** Sectors of one early flush. */
    private static final int EARLY_SECTORS_MAX = 4 * RunSplitter.RUN_SECTORS_MAX;

    /**
     * The maximum number of files in one background flush, whose layouts are fetched in one call.
     */
    private static final int FILES_MAX = 512;

    /**
     * The maximum number of files in background write-back at once. Each takes 8 kB of heap while
     * it is being sent, and more of them would only wait for the nodes.
     */
    static final int SENDING_FILES_MAX = 2 * FILES_MAX;

    /**
     * After this time a file no longer counts against {@link #SENDING_FILES_MAX}, because its nodes
     * may be unreachable.
     */
    private static final long SENDING_MS = 1_000;

    /**
     * Longest pause between background attempts after a failure. There are several attempts within
     * the time of one operation.
     */
    private static final long RETRY_MAX_NS = 2_000_000_000L;

    private static final int RETRIES_MIN = 8;

    private final DataParts parts;
    private final RunSender sender;
    private final Collection<FilePages> dirtyFiles;
    private final Predicate<InodeId> placeable;
    private final long ageNs;

    private final Semaphore early = new Semaphore(EARLY_TASKS_MAX, true);
    private final Semaphore sending = new Semaphore(SENDING_FILES_MAX);
    private final AtomicBoolean sweeping = new AtomicBoolean();
    private final Set<InodeId> flushed = ConcurrentHashMap.newKeySet();

    /**
     * @param dirtyFiles a live view of the files with dirty sectors
     * @param placeable see {@link BufferedFileData}
     */
    Flusher(
            DataParts parts,
            RunSender sender,
            Collection<FilePages> dirtyFiles,
            Predicate<InodeId> placeable,
            long ageMs) {
        this.parts = parts;
        this.sender = sender;
        this.dirtyFiles = dirtyFiles;
        this.placeable = placeable;
        this.ageNs = ageMs * 1_000_000;
    }

    /** Starts an early flush of a file that has completely dirty blocks. Never blocks. */
    void onFullBlocks(FilePages file) {
        if (file.schedule.queuedEarly.compareAndSet(false, true)) {
            parts.workers().execute(() -> runEarly(file));
        }
    }

    private void runEarly(FilePages file) {
        try {
            List<FlushOp> ops;
            early.acquireUninterruptibly();
            try {
                file.schedule.queuedEarly.set(false);
                ops = sendEarly(file);
            } finally {
                early.release();
            }
            if (!ops.isEmpty()) {
                note(file, sender.await(ops, deadline()));
            }
        } catch (RuntimeException e) {
            LOG.warn("early flush of {} failed, will be repeated", file.inode, e);
        }
    }

    private List<FlushOp> sendEarly(FilePages file) {
        List<FlushOp> ops;
        try (var _ = file.lock.hold()) {
            if (file.gone
                    || (file.schedule.failure != null
                            && file.schedule.retryAtNs - System.nanoTime() > 0)) {
                return List.of();
            }
            ops = file.collect(parts.splitter(), true, EARLY_SECTORS_MAX);
            if (file.hasFullBlock()) {
                file.schedule.fullBlocks = EARLY_BLOCKS;
            }
        }
        if (file.schedule.fullBlocks >= EARLY_BLOCKS) {
            onFullBlocks(file);
        }
        sender.send(ops, deadline());
        return ops;
    }

    /** Starts flushing dirty files of any age, because writers need buffer space. Never blocks. */
    void onPressure() {
        if (sweeping.compareAndSet(false, true)) {
            parts.workers().execute(() -> sweep(0));
        }
    }

    /** Called every few hundred milliseconds. Never blocks. */
    void onTick() {
        if (sweeping.compareAndSet(false, true)) {
            parts.workers().execute(() -> sweep(ageNs));
        }
    }

    private void sweep(long olderThanNs) {
        try {
            long nowNs = System.nanoTime();
            var due = new ArrayList<FilePages>();
            for (FilePages file : dirtyFiles) {
                if (placeable.test(file.inode) && takeIfDue(file, olderThanNs, nowNs)) {
                    due.add(file);
                    if (due.size() == FILES_MAX) {
                        startInBackground(due);
                        due = new ArrayList<>();
                    }
                }
            }
            if (!due.isEmpty()) {
                startInBackground(due);
            }
        } finally {
            sweeping.set(false);
        }
    }

    /**
     * Flushes, in one batch, those of the files that have no completely dirty block.
     *
     * @return a future that completes, never exceptionally, when their bytes have been stored or
     *     refused
     */
    CompletableFuture<?> flushTogether(List<FilePages> leaving) {
        var due = new ArrayList<FilePages>();
        for (FilePages file : leaving) {
            if (placeable.test(file.inode)
                    && isSmall(file)
                    && takeIfDue(file, 0, System.nanoTime())) {
                due.add(file);
            }
        }
        var done = flushInBackground(due);
        if (due.size() > 1) {
            // Another mount is going through this mount's files, so write back the rest while it
            // does.
            Waits.forget(done.thenRun(this::onPressure));
        }
        return done;
    }

    private static boolean isSmall(FilePages file) {
        try (var _ = file.lock.hold()) {
            return !file.hasFullBlock();
        }
    }

    /**
     * Claims a file for a background flush if one is due. A failed flush is retried after a pause,
     * because a writer may be waiting for buffer space.
     */
    private static boolean takeIfDue(FilePages file, long olderThanNs, long nowNs) {
        try (var _ = file.lock.hold()) {
            boolean due =
                    !file.schedule.inBackground
                            && !file.dirtyBlocks.isEmpty()
                            && (file.schedule.failure == null
                                    ? nowNs - file.schedule.dirtySinceNs >= olderThanNs
                                    : nowNs - file.schedule.retryAtNs >= 0);
            file.schedule.inBackground |= due;
            return due;
        }
    }

    /** Starts a background flush, after waiting while too many files are being sent. */
    private void startInBackground(List<FilePages> due) {
        sending.acquireUninterruptibly(due.size());
        Waits.forget(
                CompletableFuture.completedFuture(due)
                        .thenComposeAsync(this::flushInBackground, parts.workers())
                        .orTimeout(SENDING_MS, TimeUnit.MILLISECONDS)
                        .whenComplete(
                                (_, thrown) -> {
                                    sending.release(due.size());
                                    if (thrown != null
                                            && !(Futures.cause(thrown)
                                                    instanceof TimeoutException)) {
                                        LOG.error("a background flush failed: a bug", thrown);
                                    }
                                }));
    }

    /** The part of a background flush that belongs to one file. */
    private record FileFlush(
            FilePages file,
            List<FlushOp> ops,
            Set<FlushOp> waits,
            boolean again,
            StoredEnd.Mark mark) {}

    /**
     * Fetches the layouts of all files in one call, and then flushes each file independently, so
     * that the unreachable nodes of one file do not delay the others.
     */
    private CompletableFuture<Void> flushInBackground(List<FilePages> due) {
        var ops = new ArrayList<FlushOp>();
        var collected = new ArrayList<FileFlush>(due.size());
        for (FilePages file : due) {
            var own = new ArrayList<FlushOp>();
            var waits = new LinkedHashSet<FlushOp>();
            StoredEnd.Mark mark = mark(file);
            boolean again = collect(file, own, waits);
            ops.addAll(own);
            collected.add(new FileFlush(file, own, waits, again, mark));
        }
        var chunks = sender.open(ops);
        var flushes = new ArrayList<CompletableFuture<?>>(due.size());
        for (FileFlush part : collected) {
            flushes.add(CompletableFuture.runAsync(() -> flush(part, chunks), parts.workers()));
        }
        return CompletableFuture.allOf(flushes.toArray(CompletableFuture[]::new));
    }

    private void flush(FileFlush part, Map<ChunkOf, CompletableFuture<LookupResult>> chunks) {
        sender.send(part.ops, chunks, deadline());
        FsException failure = sender.await(part.waits, deadline());
        settled(part.file, part.mark, part.again ? flushAll(part.file, deadline()) : failure);
    }

    /** Records the end of a file's background flush. */
    private void settled(FilePages file, StoredEnd.Mark mark, @Nullable FsException failure) {
        note(file, mark, failure);
        try (var _ = file.lock.hold()) {
            file.schedule.inBackground = false;
        }
        if (failure == null) {
            flushed.add(file.inode);
        }
    }

    /** Returns the files that were flushed in the background since the last call. */
    List<InodeId> takeFlushed() {
        List<InodeId> taken = List.copyOf(flushed);
        taken.forEach(flushed::remove);
        return taken;
    }

    /**
     * Flushes one file, for fsync and similar calls. Returns the failure for the caller to throw,
     * or null on success.
     */
    @Nullable FsException flush(FilePages file, long deadlineNs) {
        StoredEnd.Mark mark = mark(file);
        if (file.isDirty()) {
            sender.onFlush(file);
        }
        file.schedule.waiters.incrementAndGet();
        try {
            FsException failure = flushAll(file, deadlineNs);
            note(file, mark, failure);
            return failure;
        } finally {
            file.schedule.waiters.decrementAndGet();
        }
    }

    /**
     * Sends all dirty sectors, and waits for them and for those already in flight. A second round
     * sends the sectors that were written again while their older bytes were in flight. It also
     * retries what failed before this flush began.
     */
    private @Nullable FsException flushAll(FilePages file, long deadlineNs) {
        var ops = new ArrayList<FlushOp>();
        var waits = new LinkedHashSet<FlushOp>();
        boolean again = collect(file, ops, waits);
        FsException failure = sendAndAwait(ops, ops, deadlineNs);
        waits.removeAll(ops);
        FsException earlier = sender.await(waits, deadlineNs);
        // A chunk without a majority is retried until the deadline. So a failure before the
        // deadline comes from an attempt to open the chunk that began before this flush, and that
        // this flush joined. In that case nothing was sent. A write in doubt is not sent again
        // (R6).
        boolean joined =
                failure != null
                        && failure.errno() == Errno.EIO
                        && !parts.deadlines().isOver(deadlineNs)
                        && !parts.io().isInDoubt(file.inode);
        if (joined) {
            earlier = failure;
        } else if (failure != null || (earlier == null && !again)) {
            return failure;
        }
        do {
            ops.clear();
            waits.clear();
            boolean _ = collect(file, ops, waits);
            failure = sendAndAwait(ops, waits, deadlineNs);
        } while (isOfAKilledSender(failure) && !parts.deadlines().isOver(deadlineNs));
        return failure == null && file.gone ? earlier : failure;
    }

    /**
     * Returns whether the failure arose because another application was killed while it was sending
     * sectors for which this thread waits. Those sectors are dirty again.
     */
    private static boolean isOfAKilledSender(@Nullable FsException failure) {
        return failure != null
                && failure.errno() == Errno.EINTR
                && !Thread.currentThread().isInterrupted();
    }

    private @Nullable FsException sendAndAwait(
            List<FlushOp> ops, Collection<FlushOp> waits, long deadlineNs) {
        sender.send(ops, deadlineNs);
        return sender.await(waits, deadlineNs);
    }

    /** Returns whether a second round is needed. */
    private boolean collect(FilePages file, List<FlushOp> ops, Set<FlushOp> waits) {
        try (var _ = file.lock.hold()) {
            boolean again = file.hasRewrittenOnItsWay();
            ops.addAll(file.collect(parts.splitter(), false, Integer.MAX_VALUE));
            waits.addAll(file.flushes);
            return again;
        }
    }

    private static StoredEnd.Mark mark(FilePages file) {
        try (var _ = file.lock.hold()) {
            return file.storedEnd.mark();
        }
    }

    /** Records the result of a flush of all dirty sectors. */
    private void note(FilePages file, StoredEnd.Mark mark, @Nullable FsException failure) {
        if (failure == null) {
            try (var _ = file.lock.hold()) {
                file.storedEnd.onStored(mark);
            }
        }
        note(file, failure);
    }

    /** Records the result of a write-back, and schedules a retry if it failed. */
    private void note(FilePages file, @Nullable FsException failure) {
        boolean isNew;
        try (var _ = file.lock.hold()) {
            // If nothing is dirty, the failure concerns bytes that another attempt has stored
            // since.
            boolean over = file.dirtyBlocks.isEmpty() && file.flushes.isEmpty();
            isNew = failure != null && file.schedule.failure == null && isLasting(failure) && !over;
            if (failure == null || over) {
                file.schedule.failure = null;
            } else if (isLasting(failure)) {
                file.schedule.failure = failure;
                file.schedule.retryAtNs = System.nanoTime() + retryNs();
            }
        }
        if (isNew && failure != null) {
            LOG.warn(
                    "write-back of {} failed and will be repeated: {}",
                    file.inode,
                    failure.getMessage());
        }
    }

    /**
     * Returns the nodes' ENOSPC error if some file is still dirty because they are full, and null
     * otherwise.
     */
    @Nullable FsException noSpace() {
        for (FilePages file : dirtyFiles) {
            FsException failure = file.schedule.failure;
            if (failure != null && failure.errno() == Errno.ENOSPC) {
                return failure;
            }
        }
        return null;
    }

    private static boolean isLasting(FsException failure) {
        return failure.errno() != Errno.EINTR;
    }

    private long retryNs() {
        return Math.min(RETRY_MAX_NS, parts.timeoutNs() / RETRIES_MIN);
    }

    private long deadline() {
        return System.nanoTime() + parts.timeoutNs();
    }

    /**
     * Waits until these write-backs have finished. Their failures are recorded in the pages, not
     * thrown.
     */
    static void awaitIdle(DataParts parts, Collection<FlushOp> ops, long deadlineNs) {
        for (FlushOp op : ops) {
            parts.waits().awaitEnd(op.done, deadlineNs, "write-back of " + op.file.inode);
        }
    }
}
