package org.keelfs.node.heal;

/**
 * Keeps all copies that come to this node together within a number of bytes per second, and lets
 * the requests of programs pass.
 */
final class CopyPace {
    /**
     * Pause after a piece, as a multiple of the piece's time. A piece takes long when requests wait
     * at its source, on the network or here. The pause of a quick piece is within the limit.
     */
    private static final int PAUSE = 4;

    /** The time at which the rate limit allows all bytes copied so far. */
    private long dueNs;

    CopyPace(long nowNs) {
        dueNs = nowNs;
    }

    /**
     * Counts copied bytes. Returns how many nanoseconds their copy has to wait before it goes on.
     *
     * @param beganNs when these bytes were asked for
     */
    synchronized long onCopied(long bytes, long bytesPerSecond, long beganNs, long nowNs) {
        long freeNs = dueNs - nowNs > 0 ? dueNs : nowNs;
        dueNs = freeNs + (long) (bytes * 1e9 / Math.max(1, bytesPerSecond));
        return Math.max(dueNs - nowNs, PAUSE * (nowNs - beganNs));
    }
}
