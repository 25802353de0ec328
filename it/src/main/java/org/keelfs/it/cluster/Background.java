package org.keelfs.it.cluster;

import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** A command that runs concurrently with a test. */
public final class Background implements AutoCloseable {
    private final FutureTask<Shell.Result> task;

    Background(Callable<Shell.Result> command) {
        task = new FutureTask<>(command);
        var _ = Thread.ofVirtual().name("background").start(task);
    }

    /** Waits for the command to finish. */
    public Shell.Result join(Duration timeout) {
        try {
            return task.get(timeout.toMillis(), TimeUnit.MILLISECONDS);
        } catch (TimeoutException | ExecutionException e) {
            throw new AssertionError("in the background", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new AssertionError("interrupted", e);
        }
    }

    /** Terminates the command if it is still running. */
    @Override
    public void close() {
        boolean _ = task.cancel(true);
    }
}
