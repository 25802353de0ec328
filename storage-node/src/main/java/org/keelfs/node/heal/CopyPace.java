package org.keelfs.node.heal;

/**
 * Limits the combined rate of all copies to this node, and slows them further under load so that
 * application requests get through.
 */
final class CopyPace {
    /**
     * Pause after a piece, as a multiple of the time that the piece took. A piece is slow when
     * requests are queued at its source, on the network or on this node. After a fast piece, the
     * pause is shorter than what the rate limit demands anyway.
     */
    private static final int PAUSE = 4;

    /** The time at which the rate limit allows all bytes copied so far. */
    private long dueNs;

    CopyPace(long nowNs) {
        dueNs = nowNs;
    }

    /**
     * Accounts for copied bytes, and returns how many nanoseconds the copy must wait before it
     * continues.
     *
     * @param beganNs when these bytes were requested
     */
    synchronized long onCopied(long bytes, long bytesPerSecond, long beganNs, long nowNs) {
        long freeNs = dueNs - nowNs > 0 ? dueNs : nowNs;
        dueNs = freeNs + (long) (bytes * 1e9 / Math.max(1, bytesPerSecond));
        return Math.max(dueNs - nowNs, PAUSE * (nowNs - beganNs));
    }
}
