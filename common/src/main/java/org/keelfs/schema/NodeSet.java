package org.keelfs.schema;

import java.util.List;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;

/**
 * The nodes that hold a chunk or an erasure-coded chunk (pack). Many chunks have the same set, so
 * the server counts and indexes them by node set (DESIGN, "Metadata server").
 *
 * @param dataFragments the number of data fragments (k) of a pack, or 0 if the nodes hold replicas
 * @param nodes the nodes in ascending order
 */
public record NodeSet(int dataFragments, List<NodeId> nodes) {
    public static NodeSet of(ChunkRow row) {
        return new NodeSet(0, row.replicas().nodes());
    }

    public static NodeSet of(PackRow row) {
        return new NodeSet(
                row.form().code().data(),
                row.fragments().stream().map(Fragment::node).sorted().toList());
    }

    /** Whether the nodes have fragments. */
    public boolean isOfPacks() {
        return dataFragments != 0;
    }

    /** Returns the nodes as a replica set. Valid only for a set of replicated chunks. */
    public ReplicaSet replicas() {
        return new ReplicaSet(nodes);
    }

    /** Returns the erasure code. Valid only for a set of packs. */
    public ErasureCode code() {
        return new ErasureCode(dataFragments, nodes.size() - dataFragments);
    }

    @Override
    public String toString() {
        return (isOfPacks() ? "packs of " + code() : "chunks") + " on " + nodes;
    }
}
