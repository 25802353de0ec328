package org.keelfs.metadata.nodes;

import java.util.List;
import java.util.function.Predicate;
import org.keelfs.metadata.placement.Candidate;
import org.keelfs.model.NodeId;
import org.keelfs.schema.NodeSet;

/**
 * Chunks or packs of the same node set that are equally healthy.
 *
 * @param impaired the nodes with a non-voting replica, or with a bad fragment. A non-voting replica
 *     may be all that is left
 */
record NodeSetShare(NodeSet nodeSet, List<NodeId> impaired, long count) {
    /** The chunks or packs of the shares that pass the filter. */
    static long sum(List<NodeSetShare> shares, Predicate<NodeSetShare> filter) {
        return shares.stream().filter(filter).mapToLong(NodeSetShare::count).sum();
    }

    int size() {
        return nodeSet.nodes().size();
    }

    boolean has(NodeId node) {
        return nodeSet.nodes().contains(node);
    }

    /** Good replicas or fragments on the usable nodes. */
    int left(Predicate<NodeId> usable) {
        int left = 0;
        for (NodeId node : nodeSet.nodes()) {
            left += !impaired.contains(node) && usable.test(node) ? 1 : 0;
        }
        return left;
    }

    List<Candidate> among(List<Candidate> all) {
        return all.stream().filter(each -> has(each.node())).toList();
    }
}
