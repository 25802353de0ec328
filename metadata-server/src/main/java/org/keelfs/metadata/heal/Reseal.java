package org.keelfs.metadata.heal;

import java.util.List;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;

/**
 * A seal of a chunk that changes its replicas.
 *
 * @param repairer the node that repairs its damaged sectors after the seal
 * @param voters replicas that decide about the contents
 * @param to the replica set from now on
 * @param whole members that have to be sealed, beyond a majority
 * @param rescues whether the voters decide alone, although they are non-voting or no majority
 * @param overwrites whether the other members get all sectors of the voters, whatever their
 *     timestamps are
 */
public record Reseal(
        NodeId repairer,
        List<NodeId> voters,
        ReplicaSet to,
        List<NodeId> whole,
        boolean rescues,
        boolean overwrites) {
    /** A seal that goes by timestamps. */
    public Reseal(
            NodeId repairer,
            List<NodeId> voters,
            ReplicaSet to,
            List<NodeId> whole,
            boolean rescues) {
        this(repairer, voters, to, whole, rescues, false);
    }

    /** All members get the bytes of these. With all members as sources, only their epoch ends. */
    public static Reseal overwrite(ReplicaSet set, List<NodeId> sources) {
        return new Reseal(sources.getFirst(), sources, set, set.nodes(), true, true);
    }

    /** All replicas vote, and one of them gets another node. */
    static Reseal move(ReplicaSet from, NodeId out, NodeId target) {
        var to = from.nodes().stream().map(node -> node.equals(out) ? target : node).toList();
        return new Reseal(target, from.nodes(), new ReplicaSet(to), List.of(), false);
    }

    /**
     * All replicas vote, and the set grows or shrinks. Each member of a smaller set has to be
     * sealed.
     */
    public static Reseal resize(ReplicaSet from, ReplicaSet to) {
        NodeId repairer =
                to.nodes().stream()
                        .filter(node -> !from.contains(node))
                        .findFirst()
                        .orElse(to.nodes().getFirst());
        return new Reseal(
                repairer,
                from.nodes(),
                to,
                to.size() < from.size() ? to.nodes() : List.of(),
                false);
    }

    /** All replicas vote and stay. */
    static Reseal open(ReplicaSet set, NodeId repairer) {
        return new Reseal(repairer, set.nodes(), set, List.of(), false);
    }

    /**
     * This seal with the nodes that join named as whole, which gives it the time to carry a whole
     * chunk.
     */
    Reseal carryingAll(ReplicaSet from) {
        List<NodeId> all =
                to.nodes().stream()
                        .filter(node -> !from.contains(node) || whole.contains(node))
                        .toList();
        return new Reseal(repairer, voters, to, all, rescues, overwrites);
    }

    /** The same seal, which does not wait for this member. */
    Reseal without(NodeId member) {
        return new Reseal(
                repairer,
                voters,
                to,
                whole.stream().filter(node -> !node.equals(member)).toList(),
                rescues,
                overwrites);
    }
}
