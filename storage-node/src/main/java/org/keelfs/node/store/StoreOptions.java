package org.keelfs.node.store;

/**
 * Sizes and times of a store.
 *
 * @param segmentBytes largest size of a log file
 * @param inFlightBytesMax most bytes that are appended but not durable
 * @param checkpointBytes a checkpoint is due after this many bytes of log; limits the time of
 *     recovery
 * @param checkpointMs a checkpoint is due after this time, whatever was written
 * @param reserveBytes with less free space no more sectors are accepted; promises, deletions and
 *     compaction use the reserve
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
