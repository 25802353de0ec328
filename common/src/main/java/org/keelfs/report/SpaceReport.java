package org.keelfs.report;

import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import org.keelfs.wire.proto.MetadataProto.NodeStatus;
import org.keelfs.wire.proto.MetadataProto.StatusReply;

/**
 * The disk space of all storage nodes, for {@code keelfs status}, the dashboard and the metrics. A
 * file system that several nodes share counts once. The figures rest on what the nodes say about
 * themselves, so they are only displayed, and placement does not use them.
 *
 * @param totalBytes the sum of the used and the free bytes
 * @param freeBytes what new chunks can take, counting every replica
 * @param usedBytes everything that occupies the disks, including other programs' files and reserves
 * @param storedBytes the part of the used bytes that holds replicas and fragments
 */
public record SpaceReport(long totalBytes, long freeBytes, long usedBytes, long storedBytes) {
    /** Sums up the nodes' last reports. */
    public static SpaceReport of(StatusReply status) {
        List<NodeStatus> nodes =
                status.getNodesList().stream().filter(node -> node.getTotalBytes() > 0).toList();
        long used = 0;
        long unused = 0;
        for (NodeStatus node : onePerFileSystem(nodes)) {
            used += Math.max(0, node.getTotalBytes() - node.getFreeBytes());
            unused += node.getFreeBytes();
        }
        // The server computes the placeable space as if each node had a disk of its own.
        long free = Math.min(status.getFreeBytes(), unused);
        return new SpaceReport(
                used + free,
                free,
                used,
                nodes.stream().mapToLong(NodeStatus::getStoredBytes).sum());
    }

    /**
     * Returns the node with the latest report from each file system. A node that does not identify
     * its file system is assumed to have one of its own.
     */
    public static List<NodeStatus> onePerFileSystem(List<NodeStatus> nodes) {
        // Directories with project quotas share a device, but each has its own size.
        record DiskKey(long id, long totalBytes) {}
        var seen = new HashSet<DiskKey>();
        return nodes.stream()
                .sorted(Comparator.comparingLong(NodeStatus::getSilentMs))
                .filter(
                        node ->
                                node.getFileSystemId() == 0
                                        || seen.add(
                                                new DiskKey(
                                                        node.getFileSystemId(),
                                                        node.getTotalBytes())))
                .toList();
    }
}
