package org.keelfs.metadata.monitor;

/**
 * Estimates how far another host's clock is ahead of ours. A delayed message makes that clock look
 * slow, so the smaller difference of the last two messages is used. Used by one thread.
 */
public final class ClockDifference {
    private long lastMs;
    private long smallerMs;

    /**
     * Records the timestamps of a message.
     *
     * @param theirsMs when it was sent, in milliseconds since 1970, or 0 if unknown
     * @param oursMs when it arrived
     */
    public void onMessage(long theirsMs, long oursMs) {
        long now = theirsMs == 0 ? 0 : theirsMs - oursMs;
        smallerMs = Math.abs(now) < Math.abs(lastMs) ? now : lastMs;
        lastMs = now;
    }

    /** The difference in milliseconds, which is negative if the other clock is behind. */
    public long aheadMs() {
        return smallerMs;
    }
}
