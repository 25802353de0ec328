package org.keelfs.report;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Plural;
import org.keelfs.base.Printable;
import org.keelfs.model.DiskClass;
import org.keelfs.wire.proto.MetadataProto.NodeStatus;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import org.keelfs.wire.proto.VolumesProto.ClassProgress;
import org.keelfs.wire.proto.VolumesProto.ClassStatus;

/**
 * The nodes and the space of one disk class. The field names are part of the JSON output.
 *
 * @param name nvme, ssd, hdd or none
 * @param misplacedChunks chunks and packs that belong on this class, and are elsewhere; null while
 *     they are being counted
 * @param misplacedBytes an estimate of what has to be copied for them
 */
public record ClassReport(
        String name,
        int nodes,
        long hosts,
        SpaceReport space,
        @Nullable Long misplacedChunks,
        long misplacedBytes) {
    /** The list is empty until a volume or a pack has a class. */
    public static List<ClassReport> of(StatusReply status) {
        return status.getClassesList().stream().map(each -> of(only(status, each), each)).toList();
    }

    private static ClassReport of(StatusReply own, ClassStatus status) {
        ClassProgress misplaced = status.getMisplaced();
        return new ClassReport(
                name(status.getName()),
                own.getNodesCount(),
                own.getNodesList().stream()
                        .map(
                                node ->
                                        node.getHostname().isEmpty()
                                                ? "/" + node.getNode()
                                                : node.getHostname())
                        .distinct()
                        .count(),
                SpaceReport.of(own),
                misplaced.getCounted() ? misplaced.getChunks() : null,
                misplaced.getBytes());
    }

    /** The name of a class in a message, where none is empty. */
    public static String name(String field) {
        return field.isEmpty() ? DiskClass.NONE.toString() : Printable.of(field);
    }

    /** The nodes and the space of the cluster, as if it had only this class. */
    private static StatusReply only(StatusReply status, ClassStatus wanted) {
        List<NodeStatus> nodes =
                status.getNodesList().stream()
                        .filter(node -> node.getDiskClass().equals(wanted.getName()))
                        .toList();
        return StatusReply.newBuilder()
                .addAllNodes(nodes)
                .setFreeBytes(wanted.getFreeBytes())
                .setUsedBytes(
                        nodes.stream()
                                .mapToLong(
                                        node ->
                                                Math.max(
                                                        0,
                                                        node.getTotalBytes() - node.getFreeBytes()))
                                .sum())
                .build();
    }

    static List<Concern> problems(StatusReply status) {
        List<Concern> all = new ArrayList<>();
        for (ClassStatus each : status.getClassesList()) {
            String name = name(each.getName());
            var own = new ClusterHealth(only(status, each));
            for (int percent : List.of(20, 10)) {
                // With a single class, the alerts for all space say the same.
                if (status.getClassesCount() > 1 && own.hasLessFree(percent)) {
                    all.add(
                            new Concern(
                                    "class:%s:%d".formatted(name, 100 - percent),
                                    "less than %d %% of class %s is free: add nodes of this class, or delete or move files"
                                            .formatted(percent, name),
                                    Duration.ZERO));
                }
            }
            if (each.getMisplaced().getStuckChunks() > 0) {
                all.add(
                        new Concern(
                                "misplaced:" + name,
                                obstacle(each.getMisplaced(), "class " + name),
                                Duration.ofHours(1)));
            }
        }
        return all;
    }

    /** Says what the chunks need that cannot move. */
    public static String obstacle(ClassProgress misplaced, String target) {
        return "%s cannot move to %s: it needs nodes with 5 %% of free space (with overflow also 2 GiB, or a quarter of a smaller disk) on enough hosts and racks, and all replicas must be up"
                .formatted(Plural.of(misplaced.getStuckChunks(), "chunk"), target);
    }
}
