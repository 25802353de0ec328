package org.keelfs.base;

import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * The deadlines of operations, by {@link System#nanoTime}. A deadline passes only after a whole
 * timeout without progress, so an operation on a narrow line takes as long as its bytes need.
 * Thread-safe.
 */
public record Deadlines(long timeoutMs, TransferProgress progress) {
    /** A wait that returns false when its time is over, such as {@code Lock.tryLock}. */
    @FunctionalInterface
    public interface TimedWait {
        /** Returns whether the awaited event has come. */
        boolean await(long time, TimeUnit unit) throws InterruptedException;
    }

    /** The deadline of an operation that begins now. */
    public long next() {
        return System.nanoTime() + timeoutMs * 1_000_000;
    }

    /** Time until the deadline passes if there is no further progress; 0 or less afterwards. */
    public long leftNs(long deadlineNs) {
        return Math.max(deadlineNs - System.nanoTime(), timeoutMs * 1_000_000 - progress.idleNs());
    }

    /** Whether the deadline has passed. */
    public boolean isOver(long deadlineNs) {
        return leftNs(deadlineNs) <= 0;
    }

    /** Repeats a wait until it succeeds. Returns false when the deadline has passed. */
    public boolean await(long deadlineNs, TimedWait wait) throws InterruptedException {
        while (!wait.await(Math.max(0, leftNs(deadlineNs)), TimeUnit.NANOSECONDS)) {
            if (isOver(deadlineNs)) {
                return false;
            }
        }
        return true;
    }

    /** {@link Future#get(long, TimeUnit)} until the deadline. */
    public <T extends @Nullable Object> T get(Future<T> future, long deadlineNs)
            throws InterruptedException, ExecutionException, TimeoutException {
        while (true) {
            try {
                return future.get(Math.max(0, leftNs(deadlineNs)), TimeUnit.NANOSECONDS);
            } catch (TimeoutException e) {
                if (isOver(deadlineNs)) {
                    throw e;
                }
            }
        }
    }
}
