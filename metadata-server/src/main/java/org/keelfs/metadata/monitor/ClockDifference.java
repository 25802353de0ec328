package org.keelfs.metadata.monitor;

/**
 * How far a clock of another host is ahead of ours. A message that was late makes that clock look
 * slow, so the smaller difference of the last two messages counts. Used by one thread.
 */
public final class ClockDifference {
    private long lastMs;
    private long smallerMs;

    /**
     * Takes the times of a message.
     *
     * @param theirsMs when it was sent, milliseconds since 1970; 0: unknown
     * @param oursMs when it arrived
     */
    public void onMessage(long theirsMs, long oursMs) {
        long now = theirsMs == 0 ? 0 : theirsMs - oursMs;
        smallerMs = Math.abs(now) < Math.abs(lastMs) ? now : lastMs;
        lastMs = now;
    }

    /** Milliseconds; negative: their clock is behind. */
    public long aheadMs() {
        return smallerMs;
    }
}
