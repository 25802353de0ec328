package org.keelfs.register;

/**
 * Generates the counters of one session's timestamps. One source serves all chunks, epochs and
 * threads of a session, so that no pair of epoch and counter is used twice, even if a chunk's state
 * is discarded in between.
 */
public class CounterSource {
    private long last;

    /** A counter greater than {@code seen} and than all earlier ones. Guarded by the driver. */
    public long nextAbove(long seen) {
        last = Math.max(last, seen) + 1;
        return last;
    }
}
