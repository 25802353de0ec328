package org.keelfs.client.quorum;

import java.util.stream.DoubleStream;

/**
 * The bytes per second that a node answers while it has work: a moving average over its busy time.
 * A long queue alone does not show a slow node, because the slowest of equal nodes has one too. Not
 * thread-safe.
 */
final class ServiceRate {
    /** The time constant of the average. */
    private static final double MEMORY_S = 2;

    /** A node below this share of the majority's rate is slow. */
    private static final double SLOW_SHARE = 0.5;

    /**
     * A rate is a yardstick for this long after a long frame. Short frames measure only latency.
     */
    private static final long VALID_NS = 5_000_000_000L;

    private double bytes;
    private double busyS;
    private long lastNs;
    private long validUntilNs;

    ServiceRate(long nowNs) {
        lastNs = nowNs;
        validUntilNs = nowNs;
    }

    /** Accounts for the time since the last call. */
    void advance(long nowNs, boolean wasBusy) {
        if (wasBusy) {
            double kept = Math.exp(-(nowNs - lastNs) / 1e9 / MEMORY_S);
            bytes *= kept;
            busyS = busyS * kept + MEMORY_S * (1 - kept);
        }
        lastNs = nowNs;
    }

    void onAnswer(int frameBytes, boolean isLong) {
        bytes += frameBytes;
        if (isLong) {
            validUntilNs = lastNs + VALID_NS;
        }
    }

    /** Bytes per second, or 0 without a recent long frame. */
    double recent() {
        return lastNs - validUntilNs < 0 && busyS > 0 ? bytes / busyS : 0;
    }

    /**
     * The rate below which a node is slow. A majority without that node has at least two others, so
     * the second highest rate counts.
     *
     * @param rates {@link #recent} of each node
     * @return infinity if fewer than two rates are known
     */
    static double slowBelow(DoubleStream rates) {
        double[] known = rates.filter(rate -> rate > 0).sorted().toArray();
        return known.length < 2 ? Double.POSITIVE_INFINITY : SLOW_SHARE * known[known.length - 2];
    }
}
