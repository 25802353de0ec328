package org.keelfs.cli.admin;

import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.Callable;
import org.keelfs.base.Endpoints;
import org.keelfs.base.Plural;
import org.keelfs.base.Poll;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.output.Table;
import org.keelfs.cli.session.AdminOptions;
import org.keelfs.cli.volume.VolumeListing;
import org.keelfs.report.BackupReport;
import org.keelfs.report.ClassReport;
import org.keelfs.report.ClusterHealth;
import org.keelfs.report.ClusterReport;
import org.keelfs.report.MembersReport;
import org.keelfs.report.MirrorReport;
import org.keelfs.report.PackReport;
import org.keelfs.report.QuotaReport;
import org.keelfs.report.ReplicationReport;
import org.keelfs.report.SessionReport;
import org.keelfs.report.SnapshotReport;
import org.keelfs.report.SpaceReport;
import org.keelfs.report.Units;
import org.keelfs.report.UpgradeReport;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.NodeState;
import org.keelfs.wire.proto.MetadataProto.NodeStatus;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The command {@code keelfs status}. */
@Command(
        name = "status",
        footer = "%nExample: keelfs status --json",
        description = {
            "Says whether the cluster is healthy, and shows its servers and all problems.",
            "Healthy: data is safe, new data can be written, and nothing needs an administrator.",
            "Exits with code 8 otherwise."
        })
public final class StatusCommand implements Callable<Integer> {
    /** A cluster with more nodes than this is shown as a summary. */
    private static final int NODES_SHOWN_MAX = 12;

    @Mixin AdminOptions admin = new AdminOptions();

    @Option(
            names = "--wait-nodes",
            paramLabel = "N",
            defaultValue = "0",
            description = "Wait until this many storage nodes are alive.")
    int waitNodes;

    @Option(
            names = "--heard",
            description = "Count only nodes that sent a heartbeat after this command began.")
    boolean heard;

    @Option(
            names = "--timeout",
            paramLabel = "SECONDS",
            defaultValue = "0",
            description = "How long to wait for the servers; default: do not wait.")
    int timeoutSeconds;

    @Mixin final JsonOption json = new JsonOption();

    @Override
    public Integer call() throws Exception {
        long startNs = System.nanoTime();
        long deadlineNs = startNs + timeoutSeconds * 1_000_000_000L;
        try (var server = admin.connectForStatus()) {
            StatusReply status = server.awaitStatus(timeoutSeconds * 1_000L);
            while (seen(status, startNs) < waitNodes) {
                if (System.nanoTime() > deadlineNs) {
                    throw new CliException(
                            ExitCode.UNREACHABLE,
                            "%s alive, not %d"
                                    .formatted(
                                            Plural.of(
                                                    seen(status, startNs),
                                                    "storage node is",
                                                    "storage nodes are"),
                                            waitNodes));
                }
                Poll.pause(Poll.INTERVAL);
                status = server.status();
            }
            status = server.countedStatus();
            if (json.isSet()) {
                JsonOutput.print(ClusterReport.of(status));
            } else {
                print(status);
            }
            boolean well = waitNodes > 0 || new ClusterHealth(status).isHealthy();
            return well ? ExitCode.OK : ExitCode.UNHEALTHY;
        }
    }

    private long seen(StatusReply status, long startNs) {
        return alive(status, heard ? (System.nanoTime() - startNs) / 1_000_000 : Long.MAX_VALUE);
    }

    /** Counts the storage nodes that are alive and have reported within the given time. */
    public static long alive(StatusReply status, long withinMs) {
        return status.getNodesList().stream()
                .filter(node -> node.getAlive() && node.getSilentMs() < withinMs)
                .count();
    }

    private static void print(StatusReply status) {
        var health = new ClusterHealth(status);
        System.out.println(health.summary());
        boolean isLarge = status.getNodesCount() > NODES_SHOWN_MAX;
        List<String> problems = health.attention().stream().skip(1).toList();
        if (isLarge) {
            problems.forEach(System.out::println);
            printSummedUp(health);
        } else {
            nodes(status, status.getClassesCount() > 0).print();
        }
        if (status.getClassesCount() > 0) {
            classes(status).print();
        }
        if (status.getMembersCount() > 1) {
            metadataServers(status).print();
        }
        if (!isLarge) {
            problems.forEach(System.out::println);
        }
        status.getVolumeRemovalsList()
                .forEach(each -> System.out.println("volume " + VolumeListing.describe(each)));
        QuotaReport.alerts(status).forEach(alert -> System.out.println(alert.text()));
        if (status.getPacks().getPacks() > 0) {
            System.out.println(PackReport.of(status).line());
        }
        SnapshotReport.lines(status).forEach(System.out::println);
        MirrorReport.of(status).stream()
                .filter(MirrorReport::healthy)
                .forEach(each -> System.out.println(each.summary()));
        UpgradeReport.of(status).forEach(each -> System.out.println(each.summary()));
        SessionReport.lines(status).forEach(System.out::println);
        ReplicationReport.lines(status).forEach(System.out::println);
        MembersReport.lines(status).forEach(System.out::println);
        System.out.println(BackupReport.of(status).summary());
        if (status.getBackupKeyId().isEmpty()) {
            System.out.println(
                    "backups are not encrypted: run keelfs metadata backup-key on the host of a metadata server");
        }

        System.out.printf(
                "mounts %d, inodes %d, chunks %d, deleted chunks waiting %d%s, leases %d%n",
                status.getSessions(),
                status.getInodes(),
                status.getChunks(),
                status.getGarbageChunks(),
                status.getGarbageChunks() < MessageLimits.GARBAGE_COUNTED_MAX ? "" : " or more",
                status.getLeases());
    }

    private static void printSummedUp(ClusterHealth health) {
        List<NodeStatus> all = health.status().getNodesList();
        List<NodeStatus> notable =
                all.stream()
                        .filter(health::isNotable)
                        .sorted(Comparator.comparing(node -> node.getState() == NodeState.UP))
                        .limit(NODES_SHOWN_MAX)
                        .toList();
        if (!notable.isEmpty()) {
            nodes(
                            StatusReply.newBuilder().addAllNodes(notable).build(),
                            health.status().getClassesCount() > 0)
                    .print();
        }
        List<NodeStatus> up = all.stream().filter(node -> node.getState() == NodeState.UP).toList();
        List<NodeStatus> disks = SpaceReport.onePerFileSystem(up);
        var used =
                up.stream()
                        .filter(node -> node.getTotalBytes() > 0)
                        .mapToLong(node -> 100 - 100 * node.getFreeBytes() / node.getTotalBytes())
                        .summaryStatistics();
        System.out.printf(
                "%d of %d nodes are in service%s; keelfs node list shows all%n",
                up.size(),
                all.size(),
                used.getCount() == 0
                        ? ""
                        : ": %s of %s free, fullest disk %d %%, %s/s"
                                .formatted(
                                        Units.bytes(
                                                disks.stream()
                                                        .mapToLong(NodeStatus::getFreeBytes)
                                                        .sum()),
                                        Units.bytes(
                                                disks.stream()
                                                        .mapToLong(NodeStatus::getTotalBytes)
                                                        .sum()),
                                        used.getMax(),
                                        Units.bytes(
                                                up.stream()
                                                        .mapToLong(NodeStatus::getBytesPerSecond)
                                                        .sum())));
    }

    /** The table of the metadata servers. */
    static Table metadataServers(StatusReply status) {
        var table = new Table().left("NAME", "ADDRESS", "ROLE").right("LAG");
        for (var server : ClusterReport.metadataServers(status)) {
            table.add(
                    server.name(),
                    server.address(),
                    server.role().replace("silent", "down"),
                    server.lagEntries());
        }
        return table;
    }

    private static Table classes(StatusReply status) {
        var table = new Table().left("CLASS").right("NODES", "HOSTS", "FREE", "TOTAL", "MISPLACED");
        for (ClassReport each : ClassReport.of(status)) {
            table.add(
                    each.name(),
                    each.nodes(),
                    each.hosts(),
                    Units.bytes(each.space().freeBytes()),
                    Units.bytes(each.space().totalBytes()),
                    each.misplacedChunks() == null
                            ? "counting"
                            : Units.bytes(each.misplacedBytes()));
        }
        return table;
    }

    /** The table of the storage nodes. */
    static Table nodes(StatusReply status) {
        return nodes(
                status,
                status.getNodesList().stream().anyMatch(node -> !node.getDiskClass().isEmpty()));
    }

    private static Table nodes(StatusReply status, boolean hasClasses) {
        var table =
                new Table()
                        .left("ID", "NODE", "ADDRESS", "RACK", "STATE")
                        .right("FREE", "TOTAL", "CHUNKS", "THROUGHPUT");

        if (hasClasses) {
            var _ = table.left("CLASS");
        }
        for (NodeStatus node : status.getNodesList()) {
            Object[] cells = {
                node.getNode(),
                node.getName(),
                Endpoints.of(node.getHost(), node.getPort()),
                node.getRack().isEmpty() ? "-" : node.getRack(),
                ClusterHealth.state(node),
                Units.bytes(node.getFreeBytes()),
                Units.bytes(node.getTotalBytes()),
                node.getChunks(),
                Units.bytes(node.getBytesPerSecond()) + "/s",
                ClassReport.name(node.getDiskClass())
            };
            table.add(hasClasses ? cells : Arrays.copyOf(cells, cells.length - 1));
        }
        return table;
    }
}
