package org.keelfs.it.cluster;

/**
 * The properties of the link of a {@link FarNetwork}, which apply to both directions.
 *
 * @param megabitsPerSecond the rate including all headers, or 0 for no limit
 * @param roundTripMs the delay that is added to the queueing time
 * @param lossPercent the share of packets lost in each direction
 */
public record LineShape(int megabitsPerSecond, int roundTripMs, int lossPercent) {
    /** As fast as the CPU allows. */
    public static final LineShape UNLIMITED = rate(0);

    /** A line without delay and loss. */
    public static LineShape rate(int megabitsPerSecond) {
        return new LineShape(megabitsPerSecond, 0, 0);
    }

    boolean needsWirefilter() {
        return roundTripMs > 0 || lossPercent > 0;
    }
}
