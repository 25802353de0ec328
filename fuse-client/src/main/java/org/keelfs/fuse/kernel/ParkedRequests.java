package org.keelfs.fuse.kernel;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;

/**
 * Requests that wait for their bytes without a thread. Such a request has had no effect. It is
 * tried once more without blocking, and otherwise handed to a thread that may block, exactly once.
 * Thread-safe.
 */
final class ParkedRequests {
    /** Deadlines, interrupts and the list of waiting calls apply only to a request on a thread. */
    static final long PARKED_NS_MAX = 100_000_000;

    /** The time of each request, by the task that hands it to a thread. */
    private final Map<Runnable, Long> parked = new ConcurrentHashMap<>();

    private final AtomicInteger unfinished = new AtomicInteger();

    /**
     * @param whenReady see {@link org.keelfs.client.api.WouldBlock#whenReady}
     * @param retry returns whether it has answered the request
     * @param block hands the request to a thread; a new object for each request
     */
    void park(Executor whenReady, BooleanSupplier retry, Runnable block, long nowNs) {
        unfinished.incrementAndGet();
        parked.put(block, nowNs);
        whenReady.execute(() -> resume(retry, block));
    }

    void moveOverdue(long nowNs) {
        parked.forEach(
                (block, sinceNs) -> {
                    if (nowNs - sinceNs > PARKED_NS_MAX) {
                        resume(() -> false, block);
                    }
                });
    }

    /** Whether no request is parked, or is being resumed. */
    boolean isEmpty() {
        return unfinished.get() == 0;
    }

    private void resume(BooleanSupplier retry, Runnable block) {
        if (parked.remove(block) == null) {
            return;
        }
        try {
            if (!retry.getAsBoolean()) {
                block.run();
            }
        } finally {
            unfinished.decrementAndGet();
        }
    }
}
