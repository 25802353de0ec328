package org.keelfs.base;

import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * Computes and checks the deadlines of operations, based on {@link System#nanoTime}. A fixed
 * timeout would fail large transfers on a slow link, so a deadline expires only after a whole
 * timeout without progress. The timeout also restarts after a pause of this process. Thread-safe.
 */
public record Deadlines(long timeoutMs, TransferProgress progress) {
    /**
     * The timeout of operations without a limit: ten years, so that sums of nanoseconds do not
     * overflow.
     */
    public static final long UNLIMITED_MS = 3_650L * 86_400_000;

    /**
     * The longest duration of a single attempt: one RPC, or one round. An operation retries while
     * servers are unresponsive.
     */
    public static final long ATTEMPT_MAX_MS = 60_000;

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
        long quietNs = Math.min(progress.idleNs(), progress.sincePauseNs());
        return Math.max(deadlineNs - System.nanoTime(), timeoutMs * 1_000_000 - quietNs);
    }

    /** Returns the deadlines for single attempts, and for failures that waiting cannot resolve. */
    public Deadlines ofAttempts() {
        return new Deadlines(Math.min(timeoutMs, ATTEMPT_MAX_MS), progress);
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

    /**
     * Waits for another thread's work to finish, within the time limit of an operation.
     *
     * @param what describes the work in the error message
     * @throws FsException EINTR if the thread is interrupted, EIO at the deadline
     */
    public void awaitEnd(Future<?> work, String what) {
        try {
            var _ = get(work, next());
        } catch (InterruptedException e) {
            throw new FsException(Errno.EINTR, "interrupted waiting for " + what);
        } catch (ExecutionException | TimeoutException e) {
            throw new FsException(Errno.EIO, what + " takes too long", e);
        }
    }
}
