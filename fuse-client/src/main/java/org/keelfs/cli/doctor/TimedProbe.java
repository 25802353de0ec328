package org.keelfs.cli.doctor;

import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;

/**
 * Blocking work that runs in the background, and whose result is awaited only until a deadline. The
 * work may hang for ever, for example on a dead disk, so it has a daemon thread of its own.
 */
final class TimedProbe<T> {
    /** Longer than the timeout for connecting, whose failure has a more precise message. */
    static final int TIMEOUT_MS = 6_000;

    private final long deadlineNs = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(TIMEOUT_MS);
    private final FutureTask<T> task;
    private final Function<Throwable, T> onFailure;

    /**
     * Starts the work.
     *
     * @param onFailure produces the result if the work throws or times out
     */
    TimedProbe(Callable<T> work, Function<Throwable, T> onFailure) {
        this.task = new FutureTask<>(work);
        this.onFailure = onFailure;
        var _ = Thread.ofPlatform().daemon().name("keelfs-doctor").start(task);
    }

    T await() throws InterruptedException {
        try {
            return task.get(deadlineNs - System.nanoTime(), TimeUnit.NANOSECONDS);
        } catch (ExecutionException e) {
            return onFailure.apply(e.getCause() == null ? e : e.getCause());
        } catch (TimeoutException _) {
            return onFailure.apply(
                    new TimeoutException("no response within " + TIMEOUT_MS / 1_000 + " s"));
        }
    }
}
