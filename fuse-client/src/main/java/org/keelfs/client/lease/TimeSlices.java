package org.keelfs.client.lease;

import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.BoundedMap;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;

/**
 * Decides how long a busy program keeps a contended lease after its recall. Both times follow from
 * the measured cost of the lease's last move. Thread-safe.
 *
 * <p>That cost counts only if a program wanted the lease back before its return had ended. Programs
 * that take turns never do, so they wait out no slice.
 */
final class TimeSlices {
    /**
     * A slice lasts this many times as long as the return. The next holder needs several more round
     * trips before it is at full speed.
     */
    private static final int SLICE_PER_MOVE = 64;

    /** A waiting host waits this long at most for each busy host before it. */
    static final long SLICE_MAX_NS = 300_000_000;

    static final long IDLE_MAX_NS = 10_000_000;

    /** An older move says nothing of the present programs. */
    private static final long REMEMBERED_NS = 10_000_000_000L;

    private static final int FILES_MAX = 4_096;

    /**
     * The times of one slice.
     *
     * @param idleNs a pause of this length ends the slice
     */
    record Slice(long lengthNs, long idleNs) {
        /** For a writer of which nothing is known. A program in a loop comes back within 0.3 ms. */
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

    /** The lease on a file takes no more calls. */
    synchronized void onReturning(InodeId inode, long nowNs) {
        moves.put(inode, new Move(nowNs));
    }

    /** A program has to wait for the lease. */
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

    /** The lease is back, so long after the mount had asked for it. */
    synchronized void onAcquired(InodeId inode, long waitedNs) {
        if (moves.get(inode) instanceof Move move) {
            move.waitedNs = waitedNs;
        }
    }

    /**
     * The slice that the last move has earned, or null. A reader waits only if readers have kept
     * the writer waiting, and for half as long, flush included.
     *
     * @param keep the mode that the recall leaves; READ if a reader asks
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
