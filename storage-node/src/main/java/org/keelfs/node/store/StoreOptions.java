package org.keelfs.node.store;

/**
 * Size limits and intervals of a store.
 *
 * @param segmentBytes largest size of a log file
 * @param inFlightBytesMax most bytes that are appended but not durable
 * @param checkpointBytes a checkpoint is due after this many bytes of log, which bounds the
 *     recovery time
 * @param checkpointMs a checkpoint is due after this time, however little was written
 * @param reserveBytes no more sectors are accepted when less space than this is free; promises,
 *     deletions and compaction may use the reserve
 */
public record StoreOptions(
        int segmentBytes,
        long inFlightBytesMax,
        long checkpointBytes,
        long checkpointMs,
        long reserveBytes,
        long maintenanceMs) {
    private static final int MIB = 1 << 20;

    public static final StoreOptions DEFAULT =
            new StoreOptions(64 * MIB, 64L * MIB, 256L * MIB, 60_000, 256L * MIB, 1_000);
}
