package org.keelfs.metadata.nodes;

import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.keelfs.metrics.Latencies;
import org.keelfs.model.ChunkId;
import org.keelfs.wire.MessageLimits;

/**
 * State of a storage node, as its heartbeats report it. The counters start at zero when the node
 * starts.
 *
 * @param release its version, or empty if it has not reported one yet
 * @param fileSystemId equal for nodes that share a file system; 0 if unknown
 * @param storedBytes size of its replicas and fragments
 * @param chunks number of replicas that it has
 * @param trafficBytes bytes sent and received
 * @param lastScrubMs end of the last complete scrub, in milliseconds since 1970, or 0 if there was
 *     none
 * @param damagedSectors sectors that were found damaged
 * @param repairedSectors those of them that have been repaired
 * @param diskErrors reads that failed
 * @param diskFailing whether there were so many errors that the disk has to be replaced
 * @param diskStalledMs how long a call to the disk has been hanging, or 0 if none is
 * @param reserveLow whether its reserve has no space for further copies of frozen chunks
 * @param syncs latencies of syncing its log
 * @param certificateUntilMs expiry of its certificate, in milliseconds since 1970, or 0 if unknown
 * @param lastErrorMs time of the last error in its log, by its own clock, or 0 if there was none
 * @param unreadable some chunks with damaged sectors, or null if it has not reported them yet
 */
public record NodeReport(
        String release,
        long totalBytes,
        long freeBytes,
        long fileSystemId,
        long storedBytes,
        long chunks,
        long trafficBytes,
        long lastScrubMs,
        long damagedSectors,
        long repairedSectors,
        long diskErrors,
        boolean diskFailing,
        long diskStalledMs,
        boolean reserveLow,
        Latencies syncs,
        long certificateUntilMs,
        long lastErrorMs,
        @Nullable Set<ChunkId> unreadable) {
    /** The report of a node that has just started. */
    public static NodeReport started(long totalBytes, long freeBytes, long chunks) {
        return new NodeReport(
                "",
                totalBytes,
                freeBytes,
                0,
                0,
                chunks,
                0,
                0,
                0,
                0,
                0,
                false,
                0,
                false,
                Latencies.NONE,
                0,
                0,
                null);
    }

    /** Whether the node has reported which sectors it cannot read. */
    boolean isComplete() {
        return unreadable != null;
    }

    /** Whether the node has lost sectors of its replica, or may have. */
    boolean hasLostPartOf(ChunkId chunk) {
        return unreadable != null
                && (unreadable.size() >= MessageLimits.UNREADABLE_CHUNKS_MAX
                        || unreadable.contains(chunk));
    }
}
