package org.keelfs.client.quorum;

/**
 * Estimates a lower bound of the rate at which this client can send over its network link. A state
 * machine that is guarded by {@link WriteRelay}.
 *
 * <p>A flight is a series of frames that overlap in time. All its bytes crossed the link between
 * the first departure and the last arrival, so slow disks and busy processors can only lower a
 * sample. The best recent sample is therefore the estimate, as in BBR (Cardwell et al., 2016).
 */
final class LineRate {
    /**
     * A token bucket may let this many bytes pass at any rate, so they are subtracted from a short
     * flight.
     */
    private static final int BURST_BYTES = 2 << 20;

    /** A flight of at least this duration is measured with all its bytes. */
    private static final long SAMPLE_NS_MIN = 100_000_000;

    private static final long FLIGHT_NS_MAX = 1_000_000_000L;

    /**
     * A flight lasts several frame latencies, because it omits the frames that were already in
     * transit when it began.
     */
    private static final int FLIGHT_LATENCIES = 4;

    /**
     * A sample remains valid for one to two such periods of sending. Samples do not expire while
     * the link is idle.
     */
    private static final long PERIOD_NS = 5_000_000_000L;

    private long firstNs;
    private long lastNs;
    private long flightBytes;
    private long periodNs;
    private double best;
    private double bestBefore;

    /** Bytes a second, or 0 before the first sample. */
    double bytesPerSecond() {
        return Math.max(best, bestBefore);
    }

    /**
     * Returns the rate to expect for a single run. The last flight is considered too, however short
     * it was, because one late reply would otherwise remain the estimate of a client that writes
     * only short runs.
     */
    double burstBytesPerSecond() {
        return Math.max(bytesPerSecond(), rateOf(flightBytes));
    }

    private double rateOf(long bytes) {
        return bytes * 1e9 / Math.max(1, lastNs - firstNs);
    }

    /**
     * Records a frame that has reached its node.
     *
     * @param arrivedNs the latest time at which the node can have received the frame
     */
    void onDelivered(int bytes, long sentNs, long arrivedNs) {
        boolean isLong =
                lastNs - firstNs > Math.max(FLIGHT_NS_MAX, FLIGHT_LATENCIES * (arrivedNs - sentNs));
        if (flightBytes == 0 || sentNs - lastNs > 0 || isLong) {
            flightBytes = 0;
            firstNs = sentNs;
            lastNs = sentNs;
        }
        firstNs = Math.min(firstNs, sentNs);
        onSending(Math.max(0, arrivedNs - lastNs));
        lastNs = Math.max(lastNs, arrivedNs);
        flightBytes += bytes;
        if (lastNs - firstNs >= SAMPLE_NS_MIN) {
            best = Math.max(best, rateOf(flightBytes));
        } else if (flightBytes >= BURST_BYTES * 3 / 2) {
            best = Math.max(best, rateOf(flightBytes - BURST_BYTES));
        }
    }

    private void onSending(long ns) {
        periodNs += ns;
        if (periodNs > PERIOD_NS && best > 0) {
            bestBefore = best;
            best = 0;
            periodNs = 0;
        }
    }
}
