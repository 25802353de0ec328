package org.keelfs.client.quorum;

import org.keelfs.wire.MessageLimits;

/**
 * Decides whether a run is relayed, and how long a relay may take. A state machine; {@link
 * WriteRelay} guards it.
 */
final class RelayPolicy {
    /**
     * 1.6 Gbit/s. From here on, the tags and the second hop take about as long as the copies that
     * they save.
     */
    static final double FAST_BYTES_PER_SECOND = 200e6;

    /** A run on an idle line gains nothing from a relay unless its copies take this long. */
    private static final double LONE_SECONDS_MIN = 0.1;

    /** Of so many runs, {@link #TRIAL_RUNS} go direct. */
    static final int CYCLE_RUNS = 1_024;

    static final int TRIAL_RUNS = 16;

    /**
     * The place of the trial in its cycle. A new process is slow at first, and is corrected soon.
     */
    private static final int TRIAL_AT = 64;

    /** A push gets this time beside the time of its bytes. */
    static final long PUSH_MS = MessageLimits.FORWARD_MS + 1_000;

    /** The line may be this many times slower than it was, before a relay is blamed. */
    private static final int SLOWDOWN_MAX = 4;

    /** 2 Mbit/s, for the pushes before the first sample. */
    private static final double FIRST_BYTES_PER_SECOND = 250e3;

    /** Bytes of pushes in flight: 1 Gbit/s for 80 ms. A node parks up to 16 MiB for one client. */
    private static final int WINDOW_BYTES_MAX = 10 << 20;

    /** The window after the answer of a crowded node, as in {@link FrameWindow}. */
    private static final int WINDOW_BYTES_CROWDED = 4 << 20;

    /** Each other answer widens that window, so it is whole again after some 30 runs. */
    private static final int WINDOW_BYTES_STEP = 64 << 10;

    private final RelayMode mode;
    private final LineRate rate;
    private int runs;
    private int windowBytesMax = WINDOW_BYTES_MAX;

    RelayPolicy(RelayMode mode, LineRate rate) {
        this.mode = mode;
        this.rate = rate;
    }

    /**
     * Decides about the next run.
     *
     * @param savedBytes that a relay would keep off the line
     * @param behindOthers whether other runs are on their way
     */
    boolean relays(long savedBytes, boolean behindOthers, long nowNs) {
        if (mode != RelayMode.AUTO) {
            return mode == RelayMode.ON;
        }
        double line = rate.bytesPerSecond();
        if (line == 0
                || line >= FAST_BYTES_PER_SECOND
                || (!behindOthers && savedBytes / rate.burstBytesPerSecond() < LONE_SECONDS_MIN)) {
            return false;
        }
        // Busy processors look like a slow link while each byte is sent once. Direct runs tell them
        // apart.
        return line < FAST_BYTES_PER_SECOND / 3 || !isTrial(nowNs);
    }

    private boolean isTrial(long nowNs) {
        runs = (runs + 1) % CYCLE_RUNS;
        if (runs == TRIAL_AT) {
            rate.beginFlight(nowNs);
        }
        return runs >= TRIAL_AT && runs < TRIAL_AT + TRIAL_RUNS;
    }

    /** The time for a push. The relay's own reports of progress do not extend it. */
    long deadlineMs(long bytesInFlight) {
        return PUSH_MS + (long) (SLOWDOWN_MAX * bytesInFlight * 1e3 / assumedRate());
    }

    /**
     * A further push begins below this many bytes in flight. The line takes them in a second, so a
     * deadline stays short.
     */
    int windowBytes() {
        return (int) Math.clamp(assumedRate(), 1, windowBytesMax);
    }

    /** A replica has answered a relayed write. */
    void onAnswer(boolean crowded) {
        windowBytesMax =
                crowded
                        ? WINDOW_BYTES_CROWDED
                        : Math.min(WINDOW_BYTES_MAX, windowBytesMax + WINDOW_BYTES_STEP);
    }

    private double assumedRate() {
        return rate.bytesPerSecond() == 0 ? FIRST_BYTES_PER_SECOND : rate.bytesPerSecond();
    }
}
