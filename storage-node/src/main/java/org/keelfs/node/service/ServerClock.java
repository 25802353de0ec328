package org.keelfs.node.service;

import java.util.concurrent.TimeUnit;
import org.keelfs.base.Clock;

/**
 * The metadata server's time. Heartbeats set it, and this state machine's monotonic clock continues
 * it. Used only for the expiry of capabilities. Any thread.
 */
public final class ServerClock {
    private record Reading(long serverMs, long atNs) {}

    private final Clock clock;
    private volatile Reading reading;

    /** Shows this state machine's time until the first heartbeat. */
    public ServerClock(Clock clock) {
        this.clock = clock;
        this.reading = new Reading(TimeUnit.NANOSECONDS.toMillis(clock.wallNs()), clock.nanoTime());
    }

    /** Sets the clock to the server's time. */
    public void onServerTime(long serverMs) {
        reading = new Reading(serverMs, clock.nanoTime());
    }

    /** Server time, milliseconds since 1970. */
    public long nowMs() {
        var last = reading;
        return last.serverMs() + TimeUnit.NANOSECONDS.toMillis(clock.nanoTime() - last.atNs());
    }
}
