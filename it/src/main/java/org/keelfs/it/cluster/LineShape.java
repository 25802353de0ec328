package org.keelfs.it.cluster;

/**
 * The properties of the line of a {@link FarNetwork}, the same in both directions.
 *
 * @param megabitsPerSecond with all headers; 0 for no limit
 * @param roundTripMs is added to the time in the queues
 * @param lossPercent of the packets in each direction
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
