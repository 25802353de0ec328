package org.keelfs.client.kernel;

import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.model.InodeId;

/**
 * Drops the pages of failed writes. The kernel copies a buffered write into its pages before it
 * asks, and Linux 7.3 keeps those bytes after an error. Thread-safe.
 */
public final class RefusedPages {
    /** The wait is short, because the last page of a write may be locked until its reply. */
    private static final long WAIT_MS = 20;

    private record Range(long start, long end, CompletableFuture<Boolean> dropped) {}

    private final KernelCache kernel;
    private final Executor threads;

    /** For each file, the one invalidation that has not begun yet. */
    private final Map<InodeId, Range> queued = new ConcurrentHashMap<>();

    public RefusedPages(KernelCache kernel, Executor threads) {
        this.kernel = kernel;
        this.threads = threads;
    }

    /** Called before the error is returned. */
    public void drop(InodeId inode, long offset, int bytes) {
        var own = new Range(offset, offset + bytes, new CompletableFuture<>());
        Range all = queued.merge(inode, own, RefusedPages::union);
        if (all.dropped.equals(own.dropped)) {
            var _ = own.dropped.completeAsync(() -> invalidate(inode), threads);
        }
        all.dropped.copy().completeOnTimeout(false, WAIT_MS, TimeUnit.MILLISECONDS).join();
    }

    private static Range union(Range first, Range later) {
        return new Range(
                Math.min(first.start, later.start), Math.max(first.end, later.end), first.dropped);
    }

    private boolean invalidate(InodeId inode) {
        Range range = Objects.requireNonNull(queued.remove(inode));
        return kernel.invalidateData(inode, range.start, range.end - range.start);
    }
}
