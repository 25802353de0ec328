package org.keelfs.register;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;

/**
 * The chunk, replicas and time limits of one seal.
 *
 * @param grant its set is the new one if the replica set changes (R9)
 * @param voters the set in effect, a majority of which promises
 * @param whole members that have to be sealed beyond a majority, to heal them
 * @param hint of the last writer (R4), or null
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
