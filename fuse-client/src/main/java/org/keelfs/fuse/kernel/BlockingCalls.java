package org.keelfs.fuse.kernel;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * Runs system calls that may block until this mount has replied to a request. A page invalidation,
 * for example, waits for a READ, and that READ may wait for an unreachable node. Thread-safe.
 *
 * <p>Any fixed number of threads could all be blocked, and would then delay the recalls of
 * unrelated files. So the pool has no limit. A thread for every call would be wasteful too, because
 * the server can recall thousands of files at once. Therefore only a few calls are admitted at a
 * time, and a call that blocks gives up its place.
 */
final class BlockingCalls {
    /** Calls that are admitted at a time. One that does not block takes about 0.1 ms. */
    private static final int ADMITTED_MAX = 4;

    /** After this time a call is considered blocked, and the next one is admitted. */
    private static final long BLOCKED_MS = 10;

    private final Semaphore places = new Semaphore(ADMITTED_MAX, true);

    private final ExecutorService threads;

    /**
     * @param threads a pool without a limit that reuses idle threads. They must be platform
     *     threads, because a virtual thread would block a carrier that requests need.
     */
    BlockingCalls(ExecutorService threads) {
        this.threads = threads;
    }

    /**
     * Starts a call, and returns when it has finished or is considered blocked. Ignores interrupts.
     *
     * @throws RejectedExecutionException after {@link #shutdown}
     */
    <T> CompletableFuture<T> start(Supplier<T> call) {
        places.acquireUninterruptibly();
        try {
            CompletableFuture<T> result = CompletableFuture.supplyAsync(call, threads);
            var _ =
                    result.handle((_, _) -> true)
                            .completeOnTimeout(false, BLOCKED_MS, TimeUnit.MILLISECONDS)
                            .join();
            return result;
        } finally {
            places.release();
        }
    }

    void shutdown() {
        threads.shutdown();
    }

    boolean isShutdown() {
        return threads.isShutdown();
    }

    boolean awaitTermination(long timeoutS) throws InterruptedException {
        return threads.awaitTermination(timeoutS, TimeUnit.SECONDS);
    }
}
