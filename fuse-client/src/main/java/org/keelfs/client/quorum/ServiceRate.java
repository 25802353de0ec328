package org.keelfs.client.quorum;

import java.util.stream.DoubleStream;

/**
 * Measures the throughput of a node while it has work, as a moving average over its busy time, in
 * order to detect slow nodes. A long queue alone does not reveal a slow node, because the slowest
 * of several equal nodes has one too. Not thread-safe.
 */
final class ServiceRate {
    /** The time constant of the average. */
    private static final double MEMORY_S = 2;

    /** A node below this share of the majority's rate is slow. */
    private static final double SLOW_SHARE = 0.5;

    /** A rate is valid for this long after a large frame. Small frames measure only latency. */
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
     * Returns the rate below which a node is slow. It is based on the second highest rate, because
     * a majority without that node has at least two others.
     *
     * @param rates the {@link #recent} rate of each node
     * @return infinity if fewer than two rates are known
     */
    static double slowBelow(DoubleStream rates) {
        double[] known = rates.filter(rate -> rate > 0).sorted().toArray();
        return known.length < 2 ? Double.POSITIVE_INFINITY : SLOW_SHARE * known[known.length - 2];
    }
}
