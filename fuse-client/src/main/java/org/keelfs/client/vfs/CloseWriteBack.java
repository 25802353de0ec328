package org.keelfs.client.vfs;

import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.WriteBacks;
import org.keelfs.model.InodeId;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts the write-back that close(2) triggers. With the option sync_close, the call waits for it.
 * Otherwise it runs in the background, and only for files that were shortened or that another mount
 * is expected to read. Thread-safe.
 */
final class CloseWriteBack {
    private static final Logger LOG = LoggerFactory.getLogger(CloseWriteBack.class);

    /**
     * How long the next batch waits for the current one. If a file takes longer, its nodes may be
     * unreachable.
     */
    private static final long BATCH_MS = 1_000;

    /**
     * Pause after a batch while an application is looping over many files. Without it, every few
     * files would cost several requests.
     */
    private static final long PAUSE_MS = 500;

    /**
     * Number of closes, each within {@link #PAUSE_MS} of the previous one, that indicates a loop
     * over many files.
     */
    private static final int LOOP_CLOSES = 8;

    private final AtomicInteger closesInRow = new AtomicInteger();
    private final AtomicLong closedNs = new AtomicLong(System.nanoTime());
    private final VfsParts parts;
    private final WriteBacks writeBacks;
    private final Executor blocking;
    private final boolean waits;
    private final Set<InodeId> due = ConcurrentHashMap.newKeySet();
    private final AtomicBoolean running = new AtomicBoolean();

    /**
     * @param waits {@link VfsOptions#syncClose}
     */
    CloseWriteBack(VfsParts parts, WriteBacks writeBacks, Executor blocking, boolean waits) {
        this.parts = parts;
        this.writeBacks = writeBacks;
        this.blocking = blocking;
        this.waits = waits;
    }

    /**
     * Called when a writable handle is closed. Starts write-back for a file whose old contents were
     * truncated, as ext4 does (auto_da_alloc in ext4(5)). Also starts it for a small file that
     * another mount will probably look up, so that its layout arrives while that lookup is in
     * flight.
     */
    void onClose(Call call, InodeId inode) {
        if (waits) {
            call.beforeWait(WaitRank.SERVER);
            parts.data().flush(inode);
            try (FileState state = parts.access().lock(call, inode)) {
                writeBacks.sendLocked(state);
            }
            parts.writer().sync();
        } else if (parts.states().ifPresent(inode) instanceof FileState state
                && state.wasShortened
                && parts.data().isDirty(inode)) {
            state.wasShortened = false;
            long nowNs = System.nanoTime();
            boolean follows = nowNs - closedNs.getAndSet(nowNs) < PAUSE_MS * 1_000_000;
            closesInRow.updateAndGet(count -> follows ? Math.min(count + 1, LOOP_CLOSES) : 1);
            due.add(inode);
            start();
        } else if (parts.states().ifPresent(inode) instanceof FileState state
                && state.isExpectedElsewhere
                && parts.data().isDirty(inode)) {
            state.isExpectedElsewhere = false;
            blocking.execute(
                    () -> {
                        var _ = parts.data().flushTogether(List.of(inode));
                    });
        }
    }

    /**
     * Starts a batch unless one is running. Files that are closed during one batch share the round
     * trips of the next.
     */
    private void start() {
        if (!due.isEmpty() && running.compareAndSet(false, true)) {
            var _ =
                    CompletableFuture.runAsync(this::storeDue, blocking)
                            .orTimeout(BATCH_MS, TimeUnit.MILLISECONDS)
                            .whenCompleteAsync(
                                    (_, failure) -> {
                                        if (failure != null) {
                                            LOG.debug("Closed files are stored later", failure);
                                        }
                                        running.set(false);
                                        start();
                                    },
                                    CompletableFuture.delayedExecutor(
                                            closesInRow.get() < LOOP_CLOSES ? 0 : PAUSE_MS,
                                            TimeUnit.MILLISECONDS,
                                            blocking));
        }
    }

    private void storeDue() {
        List<InodeId> inodes = List.copyOf(due);
        inodes.forEach(due::remove);
        parts.writer().awaitTruncations(inodes);
        var _ = parts.data().flushTogether(inodes).join();
        inodes.forEach(writeBacks::store);
        writeBacks.sendFlushed(inodes);
        parts.writer().drain();
    }
}
