package org.keelfs.register;

import java.util.List;
import org.keelfs.model.NodeId;
import org.keelfs.model.Timestamp;

/** Result of a write. After any result but {@link Stored} the write is in doubt. */
public sealed interface WriteOutcome
        permits WriteOutcome.Stored, WriteOutcome.NoSpace, StaleEpoch, QuorumLost {
    /**
     * The write is durable at a majority.
     *
     * @param acknowledged replicas that have it, ascending
     * @param missing the others, which may still reply
     * @param allocatedDelta change in the number of the chunk's sectors that hold data
     */
    record Stored(
            Timestamp timestamp,
            List<NodeId> acknowledged,
            List<NodeId> missing,
            int allocatedDelta)
            implements WriteOutcome {}

    /** So many replicas are full that no majority can store it. */
    record NoSpace(List<NodeId> full) implements WriteOutcome {}
}
