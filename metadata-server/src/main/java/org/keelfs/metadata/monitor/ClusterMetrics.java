package org.keelfs.metadata.monitor;

import java.util.ArrayList;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.ToDoubleFunction;
import java.util.stream.Stream;
import org.keelfs.metrics.Meters;
import org.keelfs.metrics.Meters.Sample;
import org.keelfs.metrics.Metric;
import org.keelfs.report.ClassReport;
import org.keelfs.report.ClusterHealth;
import org.keelfs.report.ClusterReport;
import org.keelfs.report.ClusterReport.MountSummary;
import org.keelfs.report.ClusterReport.Operations;
import org.keelfs.report.ClusterReport.Waiting;
import org.keelfs.report.MirrorReport;
import org.keelfs.report.PackReport;
import org.keelfs.report.SpaceReport;
import org.keelfs.wire.proto.MetadataProto.MemberStatus;
import org.keelfs.wire.proto.MetadataProto.NodeStatus;
import org.keelfs.wire.proto.MetadataProto.ShortChunks;

/**
 * Metrics of the whole cluster: safety of the data, slow nodes, full nodes and waiting mounts.
 *
 * @param monitor supplies the status from its last poll
 */
public record ClusterMetrics(Monitor monitor) {
    /** Registers the metrics. */
    public void register(Meters meters) {
        meters.gauge(Metric.CLUSTER_CHUNKS, () -> monitor.status().getChunks());
        meters.gauge(
                Metric.CLUSTER_PROBLEMS,
                () -> new ClusterHealth(monitor.status()).attention().size());
        meters.gauge(Metric.CLUSTER_HEALING, () -> monitor.status().getHealingChunks());
        meters.gauges(Metric.CLUSTER_UNDER_REPLICATED, this::shortChunks);
        meters.gauges(Metric.CLUSTER_SPACE, this::clusterSpace);
        meters.gauges(Metric.CLASS_SPACE, this::classSpaces);
        meters.gauges(
                Metric.CLUSTER_PACKS,
                Meters.of(
                        Map.of(
                                "all",
                                () -> packs().packs(),
                                "degraded",
                                () -> packs().degraded(),
                                "unreadable",
                                () -> packs().unreadable(),
                                "crowded",
                                () -> packs().crowded())));
        meters.gauges(
                Metric.CLUSTER_PACKED,
                Meters.of(
                        Map.of(
                                "data",
                                () -> packs().dataBytes(),
                                "stored",
                                () -> packs().storedBytes(),
                                "saved",
                                () -> packs().savedBytes())));
        meters.gauge(
                Metric.CLUSTER_SNAPSHOTS, () -> monitor.status().getSnapshots().getSnapshots());
        meters.gauge(
                Metric.CLUSTER_FAILING_SCHEDULES,
                () -> monitor.status().getSnapshots().getFailing());
        meters.gauges(
                Metric.MIRROR_AGE,
                () ->
                        MirrorReport.of(monitor.status()).stream()
                                .map(each -> new Sample(each.ageSeconds(), each.volume())));
        meters.gauge(Metric.METADATA_LEADER, () -> 1);
        meters.gauges(
                Metric.MEMBER_UP,
                () -> members(each -> ClusterHealth.isUnresponsive(each) ? 0 : 1));
        meters.gauges(Metric.MEMBER_LAG, () -> members(MemberStatus::getLagEntries));
        meters.gauges(Metric.MEMBER_LAST_ERROR, () -> members(each -> each.getLastErrorMs() / 1e3));
        meters.gauges(Metric.NODE_LAST_ERROR, () -> nodes(node -> node.getLastErrorMs() / 1e3));
        meters.gauges(Metric.NODE_UP, () -> nodes(node -> node.getAlive() ? 1 : 0));
        meters.gauges(Metric.NODE_THROUGHPUT, () -> nodes(NodeStatus::getBytesPerSecond));
        meters.gauges(Metric.NODE_FSYNC_P99, () -> nodes(node -> node.getSyncP99Us() / 1e6));
        meters.gauges(Metric.NODE_DISK_ERRORS, () -> nodes(NodeStatus::getDiskErrors));
        meters.gauges(Metric.NODE_CLOCK, () -> nodes(node -> node.getClockAheadMs() / 1e3));
        meters.gauges(
                Metric.NODE_CERTIFICATE, () -> nodes(node -> node.getCertificateUntilMs() / 1e3));
        meters.gauges(Metric.NODE_SPACE, this::spaces);
        meters.gauges(Metric.CLIENT_RATE, () -> mounts(Operations::perSecond));
        meters.gauges(Metric.CLIENT_THROUGHPUT, () -> mounts(Operations::bytesPerSecond));
        meters.gauges(Metric.CLIENT_P99, () -> mounts(operations -> operations.p99Ms() / 1e3));
        meters.gauges(Metric.CLIENT_WAIT, this::longestWaits);
    }

    private PackReport packs() {
        return PackReport.of(monitor.status());
    }

    private Stream<Sample> shortChunks() {
        var byReplicasLeft = new TreeMap<Integer, Long>();
        for (ShortChunks each : monitor.status().getShortChunksList()) {
            byReplicasLeft.merge(each.getLeft(), each.getChunks(), Long::sum);
        }
        return byReplicasLeft.entrySet().stream()
                .map(each -> new Sample(each.getValue(), each.getKey().toString()));
    }

    private Stream<Sample> clusterSpace() {
        var space = SpaceReport.of(monitor.status());
        return Stream.of(
                new Sample(space.totalBytes(), "total"),
                new Sample(space.freeBytes(), "free"),
                new Sample(space.storedBytes(), "stored"));
    }

    private Stream<Sample> classSpaces() {
        return ClassReport.of(monitor.status()).stream()
                .flatMap(
                        each ->
                                Stream.of(
                                        new Sample(each.space().totalBytes(), each.name(), "total"),
                                        new Sample(each.space().freeBytes(), each.name(), "free"),
                                        new Sample(
                                                each.misplacedBytes(), each.name(), "misplaced")));
    }

    private Stream<Sample> nodes(ToDoubleFunction<NodeStatus> value) {
        return monitor.status().getNodesList().stream()
                .map(node -> new Sample(value.applyAsDouble(node), name(node)));
    }

    private Stream<Sample> members(ToDoubleFunction<MemberStatus> value) {
        return monitor.status().getMembersList().stream()
                .map(each -> new Sample(value.applyAsDouble(each), each.getMember().getName()));
    }

    private Stream<Sample> spaces() {
        var samples = new ArrayList<Sample>();
        for (NodeStatus node : monitor.status().getNodesList()) {
            samples.add(new Sample(node.getTotalBytes(), name(node), "total"));
            samples.add(new Sample(node.getFreeBytes(), name(node), "free"));
        }
        return samples.stream();
    }

    /**
     * The node's label. It includes the number, because two stores of one certificate have the same
     * name.
     */
    private static String name(NodeStatus node) {
        return node.getNode() + "-" + node.getName();
    }

    /** A value of each mount, for each kind of operations. */
    private Stream<Sample> mounts(ToDoubleFunction<Operations> value) {
        return ClusterReport.mounts(monitor.status()).stream()
                .flatMap(mount -> kinds(mount, value));
    }

    private static Stream<Sample> kinds(MountSummary mount, ToDoubleFunction<Operations> value) {
        return mount.operations().entrySet().stream()
                .map(
                        each ->
                                new Sample(
                                        value.applyAsDouble(each.getValue()),
                                        mount.mount(),
                                        each.getKey()));
    }

    private Stream<Sample> longestWaits() {
        return ClusterReport.mounts(monitor.status()).stream()
                .map(mount -> new Sample(longestWait(mount), mount.mount()));
    }

    private static double longestWait(MountSummary mount) {
        return mount.waits().stream().mapToDouble(Waiting::seconds).max().orElse(0);
    }
}
