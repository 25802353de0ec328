package org.keelfs.metadata.heal;

import java.util.List;
import org.keelfs.model.NodeId;

/**
 * The members of a chunk that catch up before its repair closes it (R7).
 *
 * @param members those that may be stale
 * @param sources the replicas that they read from
 * @param onlyMissedWrites whether all members have their vote, so that they may need no seal
 * @param first whether this is the first attempt. The members may also be ahead, and only a seal
 *     repairs that
 */
public record LaggingMembers(
        List<NodeId> members, List<NodeId> sources, boolean onlyMissedWrites, boolean first) {}
