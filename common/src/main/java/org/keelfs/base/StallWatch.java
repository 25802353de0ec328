package org.keelfs.base;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Detects hung disk I/O by tracking the age of the oldest call in progress. A latency histogram
 * never shows a call that does not return. Thread-safe.
 */
public final class StallWatch {
    /** A call that runs for this long is considered hung. Clients have abandoned it by then. */
    public static final int STALL_MS = 5_000;

    private final Set<WatchedIo> running = ConcurrentHashMap.newKeySet();

    /** One running call. */
    public final class WatchedIo implements AutoCloseable {
        private final long beganNs = System.nanoTime();

        private WatchedIo() {}

        @Override
        public void close() {
            running.remove(this);
        }
    }

    /** Registers the start of a call. Close the result when the call returns. */
    public WatchedIo begin() {
        var call = new WatchedIo();
        running.add(call);
        return call;
    }

    /** The age of the oldest call if that is at least {@link #STALL_MS}, else 0. */
    public long stalledMs() {
        long nowNs = System.nanoTime();
        long ms = 0;
        for (WatchedIo call : running) {
            ms = Math.max(ms, (nowNs - call.beganNs) / 1_000_000);
        }
        return ms < STALL_MS ? 0 : ms;
    }
}
