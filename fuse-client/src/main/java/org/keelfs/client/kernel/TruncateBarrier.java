package org.keelfs.client.kernel;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Deadlines;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;

/**
 * Delays the replies that the kernel would combine with an outdated file size during a truncation
 * (docs/decisions/0024). Thread-safe.
 *
 * <p>During a truncation the kernel ignores the size in each reply to GETATTR, and Linux 7.3 shows
 * its own size to stat(2). So these replies wait for a truncation that began while the kernel may
 * have had an old size. A short READ into the page cache waits too: see {@link #awaitKernelSize}.
 */
public final class TruncateBarrier {
    /**
     * The kernel finishes a truncation when the calling process has received the reply, which takes
     * up to this long.
     */
    private static final long ON_ITS_WAY_MS = 50;

    /** A truncation often follows open(2) within this time, with its waits for the lease. */
    private static final long EXPECTED_MS = 300;

    /** When this mount has the attributes, an expected truncation arrives within this time. */
    private static final long ARRIVES_NS = 3_000_000;

    /** Maximum time to wait for a process that has changed the size to be scheduled. */
    private static final long KERNEL_SIZE_TIMEOUT_NS = 1_000_000_000;

    /**
     * The interval at which that process is polled starts at this value and doubles up to {@link
     * #POLL_MAX_NS}.
     */
    private static final long POLL_MIN_NS = 50_000;

    private static final long POLL_MAX_NS = 2_000_000;

    private record Truncation(int thread, CompletableFuture<Boolean> ended) {}

    /** The kernel sends one truncation of a file at a time. */
    private final ConcurrentHashMap<InodeId, Truncation> underWay = new ConcurrentHashMap<>();

    private final ConcurrentHashMap<InodeId, Truncation> expected = new ConcurrentHashMap<>();

    private final Deadlines deadlines;

    /**
     * Creates a barrier without any truncation in progress.
     *
     * @param deadlines determine when a waiting call fails with EIO
     */
    public TruncateBarrier(Deadlines deadlines) {
        this.deadlines = deadlines;
    }

    /**
     * Records that an application is opening a file that another mount may have changed, and may
     * truncate it next.
     */
    public void expect(Call call, InodeId inode) {
        var mine = new Truncation(call.pid(), new CompletableFuture<>());
        expected.put(inode, mine);
        var _ =
                mine.ended
                        .completeOnTimeout(true, EXPECTED_MS, TimeUnit.MILLISECONDS)
                        .thenRun(() -> expected.remove(inode, mine));
    }

    /** Runs a truncation. */
    public Attributes run(Call call, InodeId inode, Supplier<Attributes> truncate) {
        call.beforeWait(WaitRank.OTHER_MOUNT);
        var mine = new Truncation(call.pid(), new CompletableFuture<>());
        underWay.put(inode, mine);
        try {
            return truncate.get();
        } finally {
            var _ =
                    mine.ended
                            .completeOnTimeout(true, ON_ITS_WAY_MS, TimeUnit.MILLISECONDS)
                            .thenRun(() -> underWay.remove(inode, mine));
        }
    }

    /**
     * Marks the calling thread's truncation as finished, because a thread that makes another call
     * has received the reply to it. Never waits.
     */
    public void onCall(Call call, InodeId inode) {
        end(call, expected.get(inode));
        end(call, underWay.get(inode));
    }

    private static void end(Call call, @Nullable Truncation last) {
        // All threads of other PID namespaces have the number 0.
        if (last != null && last.thread == call.pid() && call.pid() != 0) {
            last.ended.complete(true);
        }
    }

    /**
     * Delays a short READ into the page cache until the kernel has applied the file's latest
     * truncation. The kernel pads the page with zeros, and readers copy it up to the size that the
     * kernel has at that moment (filemap_read in mm/filemap.c). With the old size they would get
     * zeros that the file never had.
     *
     * <p>The caller must not use the lease, which the truncation may still need. Its locked page is
     * no obstacle, because the kernel lowers its size before it waits for pages.
     *
     * @return whether there was a truncation, so that the caller has to read again
     */
    public static boolean awaitKernelSize(Call call, KernelPages pages) {
        BooleanSupplier isApplied = pages.truncation.get();
        // Callers that the mount cannot see only map pages, and would wait for the full timeout.
        if (isApplied == null || (call.pid() == 0 && !pages.haveHandles())) {
            return false;
        }
        awaitApplied(call, isApplied);
        pages.truncation.compareAndSet(isApplied, null);
        return true;
    }

    /** Waits until the kernel has applied a new size, for one second at most. */
    static void awaitApplied(Call call, BooleanSupplier isApplied) {
        call.beforeWait(WaitRank.OTHER_MOUNT);
        long beganNs = System.nanoTime();
        long pauseNs = POLL_MIN_NS;
        while (!isApplied.getAsBoolean() && System.nanoTime() - beganNs < KERNEL_SIZE_TIMEOUT_NS) {
            if (Thread.interrupted()) {
                throw new FsException(Errno.EINTR, "interrupted waiting for the kernel");
            }
            LockSupport.parkNanos(pauseNs);
            pauseNs = Math.min(2 * pauseNs, POLL_MAX_NS);
        }
    }

    /** Waits for the present truncation of this file. Returns false when there is none. */
    public boolean await(Call call, InodeId inode) {
        onCall(call, inode);
        if (expected.containsKey(inode) && !underWay.containsKey(inode)) {
            // The kernel begins a truncation before this mount hears of it.
            call.beforeWait(WaitRank.OTHER_MOUNT);
            LockSupport.parkNanos(ARRIVES_NS);
        }
        Truncation other = underWay.get(inode);
        if (other == null) {
            return false;
        }
        call.beforeWait(WaitRank.OTHER_MOUNT);
        deadlines.awaitEnd(other.ended, "the truncation of " + inode);
        return true;
    }
}
