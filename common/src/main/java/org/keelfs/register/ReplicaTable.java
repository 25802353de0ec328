package org.keelfs.register;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.ChunkId;
import org.keelfs.model.SectorRun;

/**
 * The state of a node's replicas as the state machine sees it, including everything appended so
 * far, whether durable or not. The store implements it over its index, and the simulator in memory.
 * Positions refer to the log: a change is durable once the log is durable up to its position.
 */
public interface ReplicaTable {
    /** State of a chunk; null when the node never had it or forgot it. */
    @Nullable ReplicaState state(ChunkId chunk);

    /**
     * Returns the floor, which is the highest epoch of a fenced deletion (R11), or 0 initially.
     * Requests for unknown chunks are refused up to this epoch.
     */
    long floor();

    /** The chunks for which this node has no vote (R12), even those that it does not have. */
    NonVoting nonVoting();

    /** Timestamps in place in a range, ascending, holes included, cut to the range. */
    List<StampRun> stamps(ChunkId chunk, SectorRun range);

    /** Timestamps staged for an INSTALL in this epoch, ascending; zero for sectors to remove. */
    List<StampRun> staged(ChunkId chunk, long epoch);

    /**
     * Position that makes the chunk's present state (promise, seal, digest, any sector) durable.
     */
    long position(ChunkId chunk);

    /**
     * Position that makes the chunk's present promise and seal durable. The chunk's whole position
     * is right too, but then a read waits for group commits of sectors that it did not ask for.
     */
    default long sealPosition(ChunkId chunk) {
        return position(chunk);
    }

    /**
     * Returns whether the bytes of some sector in this run are known to be unreadable because a
     * checksum failed, while its timestamp is still recorded. Such a sector accepts another WRITE
     * with the same timestamp.
     */
    default boolean damaged(ChunkId chunk, SectorRun run) {
        return false;
    }

    /**
     * Position that makes what {@link #stamps} shows of this range durable; 0 when nothing is
     * there.
     */
    long position(ChunkId chunk, SectorRun range);

    /** Position that makes the floor durable. */
    long floorPosition();
}
