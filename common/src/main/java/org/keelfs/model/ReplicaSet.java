package org.keelfs.model;

import java.util.List;

/**
 * The storage nodes that hold a chunk, in ascending order, no node twice.
 *
 * @param nodes at least one
 */
public record ReplicaSet(List<NodeId> nodes) {
    public ReplicaSet {
        // Nearly all sets come from a table, and are sorted already.
        nodes = isAscending(nodes) ? List.copyOf(nodes) : nodes.stream().sorted().toList();
        if (nodes.isEmpty() || !isAscending(nodes)) {
            throw new IllegalArgumentException("bad replica set: " + nodes);
        }
    }

    private static boolean isAscending(List<NodeId> nodes) {
        for (int i = 1; i < nodes.size(); i++) {
            if (nodes.get(i - 1).compareTo(nodes.get(i)) >= 0) {
                return false;
            }
        }
        return true;
    }

    public int size() {
        return nodes.size();
    }

    /** The quorum: more than half. */
    public int majority() {
        return nodes.size() / 2 + 1;
    }

    public boolean contains(NodeId node) {
        return nodes.contains(node);
    }
}
