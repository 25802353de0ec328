package org.keelfs.register;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;

/**
 * The chunk, replicas and time limits of one seal.
 *
 * @param grant the chunk and epoch; if the replica set is changing, it names the new set (R9)
 * @param voters the current replica set, a majority of which must promise
 * @param whole members that have to be sealed in addition to a majority, in order to heal them
 * @param hint the last writer's hint (R4), or null
 */
public record SealPlan(
        ChunkGrant grant,
        ReplicaSet voters,
        List<NodeId> whole,
        @Nullable Hint hint,
        RoundTimes times) {
    /** A seal that heals no replica. */
    public SealPlan(ChunkGrant grant, ReplicaSet voters, @Nullable Hint hint, RoundTimes times) {
        this(grant, voters, List.of(), hint, times);
    }
}
