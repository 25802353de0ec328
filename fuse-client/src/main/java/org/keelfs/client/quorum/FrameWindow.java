package org.keelfs.client.quorum;

/**
 * Limits the number of data frames in flight to one node, in one direction. The window follows the
 * bandwidth-delay product, as in BBR (Cardwell et al., "BBR: Congestion-Based Congestion Control",
 * 2016). A state machine that is guarded by its {@link NodeLink}.
 *
 * <p>The delay is the shortest recent latency of a frame, which includes a round trip and, for
 * writes, a sync. The rate is the number of frames in flight divided by their latency (Little's
 * law). The window therefore grows while latencies stay near the delay, and shrinks when additional
 * frames only queue.
 */
final class FrameWindow {
    /** Two frames hide one round trip behind sending, two more a group commit. */
    static final int FRAMES_MIN = 4;

    /** Frames have about 1 MiB. A connection takes 32 MiB. */
    static final int FRAMES_MAX = 24;

    /**
     * With this few frames in flight there is hardly any queueing, so their latency measures the
     * delay.
     */
    static final int FRAMES_UNQUEUED = 2;

    /**
     * A write waits for the sync that is under way, and then for its own. Twice that lets the rate
     * grow.
     */
    private static final int GAIN = 4;

    /** Each reply moves the window this fraction of the way to its target. */
    private static final double SMOOTHING = 0.25;

    /** The delay is measured anew after this time: a disk or a route may have become slower. */
    private static final long DELAY_VALID_NS = 10_000_000_000L;

    private double frames = FRAMES_MIN;
    private long delayNs = Long.MAX_VALUE;
    private long measuredNs;

    /** Whether the queue is being drained, so that the delay can be measured. */
    private boolean draining;

    /** From {@link #FRAMES_UNQUEUED} to {@link #FRAMES_MAX}. */
    int frames() {
        return draining ? FRAMES_UNQUEUED : (int) Math.round(frames);
    }

    /**
     * Updates the window when a frame has received its reply.
     *
     * @param inFlight data frames in flight when it was sent, including itself
     */
    void onAnswer(int inFlight, long sentNs, long nowNs) {
        long latencyNs = Math.max(1, nowNs - sentNs);
        boolean expired = delayNs != Long.MAX_VALUE && nowNs - measuredNs > DELAY_VALID_NS;
        if (latencyNs <= delayNs || (expired && inFlight <= FRAMES_UNQUEUED)) {
            delayNs = latencyNs;
            measuredNs = nowNs;
            expired = false;
        }
        draining = expired;
        double wanted =
                Math.clamp((double) GAIN * inFlight * delayNs / latencyNs, FRAMES_MIN, FRAMES_MAX);
        // An application that has little to send reveals nothing about the node's rate.
        if (wanted > frames || latencyNs > GAIN * delayNs) {
            frames += (wanted - frames) * SMOOTHING;
        }
    }

    /** A frame has failed, or the node is short of memory. */
    void onCongestion() {
        frames = FRAMES_MIN;
    }
}
