package org.keelfs.metadata.placement;

import org.keelfs.model.DiskClass;
import org.keelfs.model.NodeId;

/**
 * A node that has replicas or could take one.
 *
 * @param node its number
 * @param name the name in its certificate. A node that has lost a disk has several stores of one
 *     name, and a chunk must not have replicas on two of them
 * @param rack its failure domain
 * @param hostname its failure domain within the rack; if empty, the node counts as a host of its
 *     own
 * @param freeBytes free space, minus the data that is on its way to the node
 * @param totalBytes size of its disk, or 0 if unknown
 * @param load replicas placed there recently; a less busy node is chosen more often
 * @param alive whether its last heartbeat is recent
 * @param diskClass the kind of its disk
 */
public record Candidate(
        NodeId node,
        String name,
        String rack,
        String hostname,
        long freeBytes,
        long totalBytes,
        long load,
        boolean alive,
        DiskClass diskClass) {
    /** A node with less free space is full. This is one chunk of the largest size. */
    public static final long FREE_BYTES_MIN = 64L << 20;

    /** A node without a disk class. */
    public Candidate(
            NodeId node,
            String name,
            String rack,
            String hostname,
            long freeBytes,
            long totalBytes,
            long load,
            boolean alive) {
        this(node, name, rack, hostname, freeBytes, totalBytes, load, alive, DiskClass.NONE);
    }

    public Candidate withClass(DiskClass next) {
        return new Candidate(node, name, rack, hostname, freeBytes, totalBytes, load, alive, next);
    }

    /**
     * Whether the node has enough free space for a replica. For a dead node, its last report is
     * used.
     */
    public boolean hasCapacity() {
        return freeBytes >= FREE_BYTES_MIN;
    }

    /** Used share of its disk, from 0 to 1. */
    double fill() {
        return totalBytes == 0 ? 0 : 1 - (double) freeBytes / totalBytes;
    }

    /** The node with an empty disk and no load. */
    Candidate unused() {
        return new Candidate(
                node,
                name,
                rack,
                hostname,
                Math.max(totalBytes, FREE_BYTES_MIN),
                totalBytes,
                0,
                alive,
                diskClass);
    }
}
