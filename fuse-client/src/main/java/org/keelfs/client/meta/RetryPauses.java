package org.keelfs.client.meta;

import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;

/**
 * Exponential backoff between the attempts of a call. All pauses are cut short when a new server is
 * detected. Thread-safe.
 */
final class RetryPauses {
    /** First pause before a call is repeated. It doubles up to {@link #LONGEST_MS}. */
    private static final long FIRST_MS = 20;

    /** Longest pause, which bounds the time to discover a restarted server. */
    private static final long LONGEST_MS = 500;

    private volatile CountDownLatch wakeUp = new CountDownLatch(1);
    private boolean closed;

    /** The pauses of one call. Confined to the caller's thread. */
    final class Series {
        /** Read before each attempt, so that a wake-up during the attempt is not missed. */
        private CountDownLatch seen = wakeUp;

        private long nextMs = FIRST_MS;

        long nextMs() {
            return nextMs;
        }

        void pause() {
            nextMs = await(seen, nextMs) ? FIRST_MS : Math.min(2 * nextMs, LONGEST_MS);
            seen = wakeUp;
        }
    }

    /** Starts a series of pauses. Must be called before the first attempt of a call. */
    Series begin() {
        return new Series();
    }

    void pauseLongest() {
        boolean _ = await(wakeUp, LONGEST_MS);
    }

    /** Ends all present pauses. */
    synchronized void wakeAll() {
        CountDownLatch present = wakeUp;
        wakeUp = closed ? present : new CountDownLatch(1);
        present.countDown();
    }

    /** Ends all pauses, also later ones. */
    synchronized void close() {
        closed = true;
        wakeAll();
    }

    private static boolean await(CountDownLatch latch, long ms) {
        try {
            return latch.await(ms, TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            throw new FsException(Errno.EINTR, "interrupted");
        }
    }
}
