package org.keelfs.client.data;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeoutException;
import org.keelfs.base.Deadlines;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.base.LockOrder;
import org.keelfs.base.WaitRank;

/** Waits for futures on virtual threads, and converts their failures. */
final class Waits {
    private final Deadlines deadlines;

    Waits(Deadlines deadlines) {
        this.deadlines = deadlines;
    }

    /**
     * Waits for a future and returns its result. Throws EINTR if interrupted, EIO at the deadline,
     * and otherwise the future's own failure.
     */
    <T extends @org.jspecify.annotations.Nullable Object> T await(
            Future<T> future, long deadlineNs, String what) {
        LockOrder.beforeWait(WaitRank.SERVER);
        try {
            return deadlines.get(future, deadlineNs);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new FsException(Errno.EINTR, "interrupted: " + what);
        } catch (TimeoutException e) {
            throw new FsException(Errno.EIO, "no response in time: " + what);
        } catch (ExecutionException e) {
            throw failure(e, what);
        }
    }

    /**
     * Waits for a future to complete, ignoring its result or failure. Throws EINTR if interrupted,
     * and EIO at the deadline.
     */
    void awaitEnd(CompletableFuture<?> future, long deadlineNs, String what) {
        var _ = await(future.handle((_, _) -> what), deadlineNs, what);
    }

    /** Converts a failure into a file system error. */
    static FsException failure(Throwable thrown, String what) {
        Throwable cause = Futures.cause(thrown);
        return cause instanceof FsException fs
                ? fs
                : new FsException(Errno.EIO, what + ": " + cause, cause);
    }

    /** For stages whose result is passed on by a callback. */
    @SuppressWarnings("FutureReturnValueIgnored")
    static void forget(CompletionStage<?> stage) {
        // The name of this method says that the result is ignored on purpose.
    }
}
