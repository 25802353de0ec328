package org.keelfs.client.vfs;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;

/**
 * Truncations that began while the kernel may have had an old size of the file. During a truncation
 * the kernel ignores the size in each answer to GETATTR, and Linux 7.3 shows its own size to
 * stat(2). So these answers wait for the truncation (docs/decisions/0024). Thread-safe.
 */
final class Truncations {
    /**
     * The kernel ends a truncation when the program has taken the answer. That takes up to this
     * long.
     */
    private static final long ON_ITS_WAY_MS = 50;

    private record Truncation(int thread, CompletableFuture<Boolean> ended) {}

    /** The kernel sends one truncation of a file at a time. */
    private final ConcurrentHashMap<InodeId, Truncation> underWay = new ConcurrentHashMap<>();

    private final long timeoutMs;

    /**
     * @param timeoutMs after this time a waiting call gets EIO
     */
    Truncations(long timeoutMs) {
        this.timeoutMs = timeoutMs;
    }

    /** Runs a truncation. */
    Attributes run(Call call, InodeId inode, Supplier<Attributes> truncate) {
        call.beforeWait();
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

    /** A thread that makes another call has taken the answer to its truncation. Never waits. */
    void onCall(Call call, InodeId inode) {
        Truncation last = underWay.get(inode);
        if (last != null && last.thread == call.pid()) {
            last.ended.complete(true);
        }
    }

    /** Waits for the present truncation of this file. Returns false when there is none. */
    boolean await(Call call, InodeId inode) {
        onCall(call, inode);
        Truncation other = underWay.get(inode);
        if (other == null) {
            return false;
        }
        call.beforeWait();
        try {
            return other.ended.get(timeoutMs, TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            throw new FsException(Errno.EINTR, "interrupted waiting for " + inode);
        } catch (ExecutionException | TimeoutException e) {
            throw new FsException(Errno.EIO, inode + ": its truncation takes too long", e);
        }
    }
}
