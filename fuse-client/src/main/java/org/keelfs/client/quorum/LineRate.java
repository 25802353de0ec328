package org.keelfs.client.quorum;

import org.jspecify.annotations.Nullable;

/**
 * A lower bound of the rate at which this client can send. A state machine; {@link WriteRelay}
 * guards it.
 *
 * <p>A flight is a series of frames that overlap in time. All its bytes crossed the line between
 * the first departure and the last arrival. So slow disks and busy processors can only lower a
 * sample, and the best recent sample is the estimate, as in BBR (Cardwell et al., 2016).
 */
final class LineRate {
    /**
     * A token bucket may let so many bytes pass at any rate. A short flight counts without them.
     */
    private static final int BURST_BYTES = 2 << 20;

    /** A flight of this duration counts with all its bytes. */
    private static final long SAMPLE_NS_MIN = 100_000_000;

    private static final long FLIGHT_NS_MAX = 1_000_000_000L;

    /**
     * A flight misses the frames that were under way at its start. So it lasts several of their
     * latencies.
     */
    private static final int FLIGHT_LATENCIES = 4;

    /** A sample counts for one to two such periods of sending. An idle line forgets nothing. */
    private static final long PERIOD_NS = 5_000_000_000L;

    private long firstNs;
    private long lastNs;
    private long flightBytes;
    private long periodNs;
    private double best;
    private double bestBefore;

    /** Frames that left before this time are not counted. Null: all are. */
    private @Nullable Long sinceNs;

    /** Bytes a second, or 0 before the first sample. */
    double bytesPerSecond() {
        return Math.max(best, bestBefore);
    }

    /**
     * The rate to expect of a single run. The last flight counts too, however short it was.
     * Otherwise one late answer would stay the estimate of a client that writes only short runs.
     */
    double burstBytesPerSecond() {
        return Math.max(bytesPerSecond(), rateOf(flightBytes));
    }

    private double rateOf(long bytes) {
        return bytes * 1e9 / Math.max(1, lastNs - firstNs);
    }

    /**
     * @param arrivedNs when the node had the frame, at the latest
     */
    void onDelivered(int bytes, long sentNs, long arrivedNs) {
        if (sinceNs != null && sentNs - sinceNs < 0) {
            return;
        }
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

    /** The next flight has only frames that leave from now on. */
    void beginFlight(long nowNs) {
        flightBytes = 0;
        sinceNs = nowNs;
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
