package org.keelfs.base;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * Waits for something that sends no signal. An interrupt ends each wait with an {@link FsException}
 * of EINTR, and the thread stays interrupted.
 */
public final class Poll {
    /** The usual time between two attempts of a command. */
    public static final Duration INTERVAL = Duration.ofMillis(100);

    private Poll() {}

    /**
     * Tests a condition at once, and again after each interval. Returns false if it has not held by
     * the timeout.
     */
    public static boolean until(Duration timeout, Duration interval, BooleanSupplier condition) {
        long beganNs = System.nanoTime();
        while (!condition.getAsBoolean()) {
            if (System.nanoTime() - beganNs >= timeout.toNanos()) {
                return false;
            }
            pause(interval);
        }
        return true;
    }

    /** Sleeps for this time. */
    public static void pause(Duration time) {
        try {
            TimeUnit.NANOSECONDS.sleep(TimeUnit.NANOSECONDS.convert(time));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new FsException(Errno.EINTR, "interrupted", e);
        }
    }
}
