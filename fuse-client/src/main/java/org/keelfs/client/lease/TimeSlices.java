package org.keelfs.client.lease;

import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.BoundedMap;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;

/**
 * Decides how long a busy application keeps a contended lease after its recall, so that useful work
 * outweighs the cost of transferring the lease. Both the length of this time slice and the idle
 * time that cuts it short are derived from the measured cost of the last transfer. Thread-safe.
 *
 * <p>That cost is considered only if an application needed the lease again before its return had
 * finished. Applications that take turns never do, so they never wait for a time slice.
 */
final class TimeSlices {
    /**
     * A slice lasts this many times as long as the return. The next holder needs several more round
     * trips before it is at full speed.
     */
    private static final int SLICE_PER_MOVE = 64;

    /**
     * Maximum length of a slice, which is the longest that a host waits for each busy host ahead of
     * it.
     */
    static final long SLICE_MAX_NS = 300_000_000;

    static final long IDLE_MAX_NS = 10_000_000;

    /**
     * Transfers older than this are ignored, because they say nothing about the current workload.
     */
    private static final long REMEMBERED_NS = 10_000_000_000L;

    private static final int FILES_MAX = 4_096;

    /**
     * The times of one slice.
     *
     * @param idleNs a pause of this length ends the slice
     */
    record Slice(long lengthNs, long idleNs) {
        /**
         * The slice for a writer of which nothing is known. An application in a loop makes its next
         * call within 0.3 ms.
         */
        static final Slice SHORTEST = new Slice(20_000_000, 300_000);
    }

    private static final class Move {
        final long beganNs;
        long tookNs;
        boolean wanted;
        long waitedNs;

        Move(long beganNs) {
            this.beganNs = beganNs;
        }
    }

    private final Map<InodeId, Move> moves = BoundedMap.lru(FILES_MAX);

    /** Starts timing a return, at the moment when the file's lease stops accepting calls. */
    synchronized void onReturning(InodeId inode, long nowNs) {
        moves.put(inode, new Move(nowNs));
    }

    /** Records that an application has to wait for the lease. */
    synchronized void onWanted(InodeId inode) {
        if (moves.get(inode) instanceof Move move && move.tookNs == 0) {
            move.wanted = true;
        }
    }

    /** The server has taken the lease back. */
    synchronized void onReturned(InodeId inode, long nowNs) {
        if (moves.get(inode) instanceof Move move && move.tookNs == 0) {
            move.tookNs = Math.max(1, nowNs - move.beganNs);
        }
    }

    /** Records that the lease was acquired again, {@code waitedNs} after the mount requested it. */
    synchronized void onAcquired(InodeId inode, long waitedNs) {
        if (moves.get(inode) instanceof Move move) {
            move.waitedNs = waitedNs;
        }
    }

    /**
     * Returns how long to keep a recalled lease, based on the cost of its last transfer, or null if
     * that transfer justifies no slice. A reader has to wait only if readers have kept the writer
     * waiting, and then for half as long, including the flush.
     *
     * @param keep the mode that the recall leaves, which is READ if a reader wants the lease
     */
    synchronized @Nullable Slice earned(InodeId inode, LeaseMode keep, long nowNs) {
        Move move = moves.get(inode);
        if (move == null || !move.wanted || nowNs - move.beganNs > REMEMBERED_NS) {
            return null;
        }
        long lengthNs =
                keep == LeaseMode.NONE
                        ? Math.max(SLICE_PER_MOVE * move.tookNs, Slice.SHORTEST.lengthNs)
                        : move.waitedNs / 2 - move.tookNs;
        return lengthNs <= 0
                ? null
                : new Slice(
                        Math.min(lengthNs, SLICE_MAX_NS),
                        Math.clamp(2 * move.tookNs, Slice.SHORTEST.idleNs, IDLE_MAX_NS));
    }
}
