package org.keelfs.base;

import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * Helps to poll for a condition that has no notification. An interrupt aborts a wait with an {@link
 * FsException} of EINTR, and the thread stays interrupted.
 */
public final class Poll {
    /** The usual time between two attempts of a command. */
    public static final Duration INTERVAL = Duration.ofMillis(100);

    private Poll() {}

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
