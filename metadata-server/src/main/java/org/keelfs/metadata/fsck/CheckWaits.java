package org.keelfs.metadata.fsck;

import java.time.Duration;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import org.keelfs.base.FsException;
import org.keelfs.base.Poll;

/**
 * Interruptible waits for the threads of fsck and of catch-up. An interrupt becomes a {@code
 * CancellationException}.
 */
final class CheckWaits {
    private CheckWaits() {}

    /**
     * As {@link CompletableFuture#join}, but an interrupt cancels the check. The executor of a term
     * that has ended drops its tasks, so their futures never complete.
     */
    static <T> T await(CompletableFuture<T> future) {
        try {
            return future.get();
        } catch (ExecutionException e) {
            throw new CompletionException(e.getCause());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            var cancelled = new CancellationException();
            cancelled.initCause(e);
            throw cancelled;
        }
    }

    /** Sleeps for this time. An interrupt cancels the check. */
    static void pause(Duration time) {
        try {
            Poll.pause(time);
        } catch (FsException e) {
            var cancelled = new CancellationException();
            cancelled.initCause(e);
            throw cancelled;
        }
    }
}
