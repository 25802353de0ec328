package org.keelfs.node.store;

/**
 * Encodes a location in the log as one ascending number: the segment number in the high 32 bits,
 * and the byte offset in the segment's file in the low 32. The <em>position</em> of a record is the
 * location just after its end. The log is durable up to a position when everything before that
 * position is durable.
 */
public final class LogPosition {
    private LogPosition() {}

    /** The location at this offset of a segment. */
    public static long of(int segment, int offset) {
        return ((long) segment << 32) | (offset & 0xffff_ffffL);
    }

    public static int segment(long position) {
        return (int) (position >>> 32);
    }

    public static int offset(long position) {
        return (int) position;
    }

    /** Segment and offset, for messages. */
    public static String describe(long position) {
        return "segment " + segment(position) + " offset " + offset(position);
    }
}
