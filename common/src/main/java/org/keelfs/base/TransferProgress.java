package org.keelfs.base;

/**
 * Tells whether bytes are moving over a slow link. Only a frame that takes a noticeable time makes
 * progress in this sense. So on a fast line there is none, and all timeouts are exact. Thread-safe.
 */
@FunctionalInterface
public interface TransferProgress {
    /** Of a line that was never slow. */
    TransferProgress NONE = () -> Long.MAX_VALUE;

    /** A transfer may pause for this long: TCP repeats a lost packet a few times within it. */
    long PAUSE_MAX_NS = 3_000_000_000L;

    /** Nanoseconds since the last progress, or {@link Long#MAX_VALUE}. */
    long idleNs();

    /** Whether a slow transfer is going on now. */
    default boolean isUnderWay() {
        return idleNs() < PAUSE_MAX_NS;
    }

    /** Nanoseconds since this process has last stood still, or {@link Long#MAX_VALUE}. */
    default long sincePauseNs() {
        return Long.MAX_VALUE;
    }
}
