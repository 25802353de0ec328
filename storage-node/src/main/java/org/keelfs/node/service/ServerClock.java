package org.keelfs.node.service;

import java.util.concurrent.TimeUnit;
import org.keelfs.base.Clock;

/**
 * Tracks the metadata server's time on a storage node. Heartbeats set it, and the local monotonic
 * clock advances it in between. It is used only for the expiry of capabilities. Thread-safe.
 */
public final class ServerClock {
    private record Reading(long serverMs, long atNs) {}

    private final Clock clock;
    private volatile Reading reading;

    /** Creates a clock that shows the local time until the first heartbeat. */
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
