package org.keelfs.metadata.nodes;

import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.keelfs.metrics.Latencies;
import org.keelfs.model.ChunkId;
import org.keelfs.wire.MessageLimits;

/**
 * State of a storage node, as its heartbeats report it. The counts begin with the start of the
 * node.
 *
 * @param release its version; empty: the node has not told yet
 * @param fileSystemId equal for nodes that share a file system; 0: unknown
 * @param storedBytes of its replicas and fragments; null: the node has not reported them
 * @param chunks replicas that it has
 * @param trafficBytes sent and received
 * @param lastScrubMs end of the last complete scrub, milliseconds since 1970; 0: there was none
 * @param damagedSectors sectors that were found damaged
 * @param repairedSectors those of them that are good again
 * @param diskErrors reads that failed
 * @param diskFailing whether there were so many errors that the disk has to be replaced
 * @param diskStalledMs for which a call to the disk hangs; 0: none does
 * @param reserveLow whether its reserve has no room for further copies of frozen chunks
 * @param syncs times to sync its log
 * @param certificateUntilMs end of its certificate, milliseconds since 1970; 0: unknown
 * @param lastErrorMs time of the last error in its log, by its own clock; 0: none
 * @param unreadable some chunks with damaged sectors; null: the node has not told yet
 */
public record NodeReport(
        String release,
        long totalBytes,
        long freeBytes,
        long fileSystemId,
        @Nullable Long storedBytes,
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
    /** Of a node that has just started. */
    public static NodeReport started(long totalBytes, long freeBytes, long chunks) {
        return new NodeReport(
                "",
                totalBytes,
                freeBytes,
                0,
                null,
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

    /** Whether the node has told which sectors it cannot read. */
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
