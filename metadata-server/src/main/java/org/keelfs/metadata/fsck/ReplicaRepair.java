package org.keelfs.metadata.fsck;

import java.util.ArrayList;
import java.util.List;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Plural;
import org.keelfs.metadata.fsck.Finding.Kind;
import org.keelfs.metadata.fsck.Replica.State;
import org.keelfs.metadata.heal.LaggingMembers;
import org.keelfs.metadata.heal.Reseal;
import org.keelfs.metadata.placement.Candidate;
import org.keelfs.metadata.placement.Placement;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;

/**
 * Decides how the replicas of a chunk are healed. A seal brings all of them to the same contents,
 * and removed nodes are replaced by others. An unreachable node keeps its replica and its vote.
 *
 * @param repairs whether any replica may be changed
 * @param fromOneReplica whether a chunk that has permanently lost its majority is opened from the
 *     remaining replicas
 */
record ReplicaRepair(boolean repairs, boolean fromOneReplica) {
    /** Whether the chunk can be repaired now. */
    boolean isPossible(Verdict verdict) {
        if (!repairs || verdict.kind() == Kind.LOST) {
            return false;
        }
        if (verdict.hasMajority()) {
            return !verdict.isDisputed()
                    && verdict.bad().stream().anyMatch(r -> r.answers() || r.isLost());
        }
        long answering = verdict.replicas().stream().filter(Replica::answers).count();
        if (verdict.isProven() && answering >= verdict.row().replicas().majority()) {
            return true;
        }
        // A node that does not respond may have the latest writes.
        return fromOneReplica
                && verdict.replicas().stream().allMatch(r -> r.answers() || r.isLost());
    }

    /**
     * The members that catch up before the seal of {@link #plan}. There are none when a chunk is
     * rescued without a majority, because it has no OPEN epoch in which to catch up.
     */
    static LaggingMembers lagging(Verdict verdict, boolean first) {
        if (!verdict.hasMajority()) {
            return new LaggingMembers(List.of(), List.of(), false, first);
        }
        // Of replicas that all differ, any may have missed a write.
        boolean proven = verdict.isProven();
        List<Replica> members =
                (proven ? verdict.bad() : verdict.replicas())
                        .stream()
                                .filter(
                                        r ->
                                                r.state() != State.REMOVED
                                                        && (r.answers() || r.isLost()))
                                .toList();
        List<Replica> sources = proven ? verdict.best() : verdict.replicas();
        return new LaggingMembers(
                members.stream().map(Replica::node).toList(),
                sources.stream().filter(Replica::votes).map(Replica::node).toList(),
                members.stream().allMatch(Replica::votes),
                first);
    }

    /**
     * Plans the repair of a chunk for which {@link #isPossible} holds. Without a majority, the best
     * replicas decide alone, even non-voting ones, and data that only the others had is lost.
     *
     * @param members all nodes
     * @param candidates nodes that may get a replica
     */
    static Reseal plan(Verdict verdict, List<Candidate> members, List<Candidate> candidates) {
        List<NodeId> best = verdict.best().stream().map(Replica::node).toList();
        List<NodeId> to = new ArrayList<>();
        List<NodeId> whole = new ArrayList<>();
        for (Replica replica : verdict.replicas()) {
            if (replica.state() != State.REMOVED) {
                to.add(replica.node());
            }
            if (replica.state() != State.REMOVED && (replica.answers() || replica.isLost())) {
                whole.add(replica.node());
            }
        }
        int size = verdict.row().replicas().size();
        while (to.size() < size) {
            List<Candidate> staying = members.stream().filter(c -> to.contains(c.node())).toList();
            Candidate next = Placement.another(candidates, staying, verdict.row().id().value());
            if (next == null) {
                String nodes =
                        Plural.of(
                                size - to.size(),
                                "more storage node with free space is",
                                "more storage nodes with free space are");
                throw new FsException(Errno.ENOSPC, nodes + " needed");
            }
            to.add(next.node());
            whole.add(next.node());
        }
        List<NodeId> voters = verdict.hasMajority() ? verdict.row().replicas().nodes() : best;

        return new Reseal(
                best.getFirst(), voters, new ReplicaSet(to), whole, !verdict.hasMajority());
    }
}
