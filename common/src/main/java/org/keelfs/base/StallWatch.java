package org.keelfs.base;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Tells how long the oldest running call to a disk hangs. A histogram of latencies never shows such
 * a call. Thread-safe.
 */
public final class StallWatch {
    /** A call that runs for this long counts as hung. Clients have given it up by then. */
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

    /** A call begins. Close the result at its end. */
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
