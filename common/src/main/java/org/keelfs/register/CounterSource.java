package org.keelfs.register;

import java.util.concurrent.atomic.AtomicLong;

/**
 * The counters of one session's timestamps. One source serves all chunks, epochs and threads of a
 * session, so that no (epoch, counter) comes twice, whatever is forgotten in between.
 */
public class CounterSource {
    private final AtomicLong last = new AtomicLong();

    /** A counter greater than {@code seen} and than all earlier ones. Any thread. */
    public long nextAbove(long seen) {
        return last.accumulateAndGet(seen, (own, other) -> Math.max(own, other) + 1);
    }
}
