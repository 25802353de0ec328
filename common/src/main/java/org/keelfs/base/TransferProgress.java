package org.keelfs.base;

/**
 * Reports whether data is moving over a slow link, so that timeouts can be extended while it is.
 * Only a frame whose transfer takes a noticeable time is reported as progress. A fast link
 * therefore reports none, and all its timeouts are exact. Thread-safe.
 */
@FunctionalInterface
public interface TransferProgress {
    /** The progress of a link that was never slow. */
    TransferProgress NONE = () -> Long.MAX_VALUE;

    /** A transfer may stall for this long, which lets TCP retransmit a lost packet a few times. */
    long PAUSE_MAX_NS = 3_000_000_000L;

    /** Nanoseconds since the last progress, or {@link Long#MAX_VALUE}. */
    long idleNs();

    /** Whether a slow transfer is going on now. */
    default boolean isUnderWay() {
        return idleNs() < PAUSE_MAX_NS;
    }

    /** Nanoseconds since this process was last paused, or {@link Long#MAX_VALUE}. */
    default long sincePauseNs() {
        return Long.MAX_VALUE;
    }
}
