package org.keelfs.register;

import java.util.List;
import org.keelfs.model.ChunkId;

/**
 * One atomic entry of a storage node's log. A record carries the resulting state rather than a
 * difference, so that recovery can replay the log without making any decision. The order in the
 * log, never the timestamp, determines which version of a sector is current.
 */
public sealed interface ReplicaRecord {
    /**
     * A promise, or a seal by hint. No sector changes, and fixes staged for an epoch below the
     * promise are dropped. With status DAMAGED, all sectors and staged fixes are removed, and the
     * promised epoch remains (R12).
     */
    record State(ChunkId chunk, ReplicaState state) implements ReplicaRecord {}

    /**
     * Sectors of a WRITE, already reduced to those that replace the stored ones. Later values in
     * one record replace earlier ones. Fixes staged for an epoch below the state's promise are
     * dropped.
     */
    record Put(ChunkId chunk, ReplicaState state, List<ValueRun> values) implements ReplicaRecord {}

    /**
     * Fixes that stay invisible until an INSTALL in this epoch. They add to those already staged
     * for it.
     */
    record Stage(ChunkId chunk, ReplicaState state, long epoch, List<ValueRun> fixes)
            implements ReplicaRecord {}

    /** All staged fixes are dropped: an INSTALL found that they do not give its digest. */
    record Unstage(ChunkId chunk) implements ReplicaRecord {}

    /**
     * An INSTALL. Applies the fixes staged for {@code state.sealed()} in their order, then the
     * given fixes. A fix replaces its sectors. A fix with timestamp zero and no payload removes
     * them. No staged fixes remain.
     */
    record Install(ChunkId chunk, ReplicaState state, List<ValueRun> fixes)
            implements ReplicaRecord {}

    /**
     * The chunk has left this node. All sectors and staged fixes are removed, and only the id and
     * the promised epoch remain.
     */
    record Tombstone(ChunkId chunk, ReplicaState state) implements ReplicaRecord {}

    /** The chunk is deleted with all of its state. */
    record Drop(ChunkId chunk) implements ReplicaRecord {}

    /** The node's floor (R11) rises to this epoch. */
    record Floor(long epoch) implements ReplicaRecord {}
}
