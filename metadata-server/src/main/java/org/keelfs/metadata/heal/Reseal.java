package org.keelfs.metadata.heal;

import java.util.List;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;

/**
 * The plan for a seal that changes or repairs a chunk's replicas.
 *
 * @param repairer the node that repairs its damaged sectors after the seal
 * @param voters replicas that determine the contents
 * @param to the replica set from now on
 * @param whole members that have to be sealed, beyond a majority
 * @param rescues whether the voters decide alone, although they are non-voting or not a majority
 * @param overwrites whether the other members get all sectors of the voters, regardless of their
 *     timestamps
 */
public record Reseal(
        NodeId repairer,
        List<NodeId> voters,
        ReplicaSet to,
        List<NodeId> whole,
        boolean rescues,
        boolean overwrites) {
    /** Creates a seal that compares sectors by timestamp. */
    public Reseal(
            NodeId repairer,
            List<NodeId> voters,
            ReplicaSet to,
            List<NodeId> whole,
            boolean rescues) {
        this(repairer, voters, to, whole, rescues, false);
    }

    /**
     * Creates a seal that gives all members the data of the sources. If all members are sources, it
     * only ends their epoch.
     */
    public static Reseal overwrite(ReplicaSet set, List<NodeId> sources) {
        return new Reseal(sources.getFirst(), sources, set, set.nodes(), true, true);
    }

    /** Creates a seal in which all replicas vote, and one of them moves to another node. */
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
     * Returns a copy of this seal with the joining nodes added to {@code whole}, which gives it
     * enough time to transfer a whole chunk.
     */
    Reseal carryingAll(ReplicaSet from) {
        List<NodeId> all =
                to.nodes().stream()
                        .filter(node -> !from.contains(node) || whole.contains(node))
                        .toList();
        return new Reseal(repairer, voters, to, all, rescues, overwrites);
    }

    /** Returns a copy of this seal that does not wait for the given member. */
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
