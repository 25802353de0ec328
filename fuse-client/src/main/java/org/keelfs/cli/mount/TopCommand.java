package org.keelfs.cli.mount;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Poll;
import org.keelfs.base.Printable;
import org.keelfs.cli.host.MountTable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.JsonOption;
import org.keelfs.cli.output.JsonOutput;
import org.keelfs.cli.output.Table;
import org.keelfs.cli.session.AdminOptions;
import org.keelfs.client.activity.MountInspector;
import org.keelfs.client.activity.MountInspector.ProcessActivity;
import org.keelfs.client.activity.MountInspector.Wait;
import org.keelfs.report.ClusterReport;
import org.keelfs.report.ClusterReport.Operations;
import org.keelfs.report.Units;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code keelfs top}. */
@Command(
        name = "top",
        footer = "%nExample: keelfs top /mnt/keelfs",
        description = {
            "Shows throughput, operations per second, p99 latency and blocked operations.",
            "Without DIR, lists all mounts of the cluster. With DIR, lists the processes"
                    + " that use that mount.",
            "On a terminal the list is refreshed until Ctrl-C."
        })
public final class TopCommand implements Callable<Integer> {
    private static final String CLEAR_SCREEN = "\033[H\033[2J";

    private static final ProcessActivity NOTHING = new ProcessActivity(0, "", 0, 0, 0);

    @Mixin AdminOptions admin = new AdminOptions();

    @Parameters(arity = "0..1", paramLabel = "DIR", description = "A directory of a local mount.")
    @Nullable Path directory;

    @Option(
            names = "--interval",
            paramLabel = "SECONDS",
            defaultValue = "2",
            description = "Refresh interval; default: 2.")
    int seconds;

    @Mixin final JsonOption json = new JsonOption();

    /** The activity of a process, per second. */
    record ProcessRate(
            int pid,
            String program,
            long operationsPerSecond,
            long readBytesPerSecond,
            long writtenBytesPerSecond) {}

    @Override
    public Integer call() throws Exception {
        if (seconds < 1 || seconds > 3_600) {
            throw new CliException(ExitCode.USAGE, "--interval is from 1 to 3600 seconds");
        }
        boolean live = !json.isSet() && System.console() != null && System.console().isTerminal();
        if (directory == null) {
            showMounts(live);
        } else {
            showProcesses(MountTable.mountOf(directory), live);
        }
        return ExitCode.OK;
    }

    private void showMounts(boolean live) throws Exception {
        try (var server = admin.connect()) {
            do {
                StatusReply status = server.status();
                if (json.isSet()) {
                    JsonOutput.print(ClusterReport.mounts(status));
                } else {
                    print(live, mounts(status));
                }
            } while (live && pause());
        }
    }

    private boolean pause() throws InterruptedException {
        Poll.pause(Duration.ofSeconds(seconds));
        return true;
    }

    private static void print(boolean live, List<String> lines) {
        System.out.print(live ? CLEAR_SCREEN : "");
        lines.stream().map(Printable::of).forEach(System.out::println);
    }

    private static List<String> mounts(StatusReply status) {
        List<ClusterReport.MountSummary> mounts = ClusterReport.mounts(status);
        var table =
                new Table()
                        .left("MOUNT", "VOLUME")
                        .right("READ/s", "WRITE/s", "OPS/s")
                        .right("P99 READ", "P99 WRITE", "P99 FSYNC", "P99 METADATA");
        for (ClusterReport.MountSummary mount : mounts) {
            Map<String, Operations> operations = mount.operations();
            table.add(
                    mount.mount(),
                    mount.volume(),
                    throughput(operations.get("read")),
                    throughput(operations.get("write")),
                    Math.round(
                            operations.values().stream().mapToDouble(Operations::perSecond).sum()),
                    latency(operations.get("read")),
                    latency(operations.get("write")),
                    latency(operations.get("fsync")),
                    latency(operations.get("metadata")));
        }
        var lines = new ArrayList<>(List.of(table.header()));
        List<String> rows = table.rows();
        for (int i = 0; i < mounts.size(); i++) {
            lines.add(rows.get(i));
            for (ClusterReport.Waiting wait : mounts.get(i).waits()) {
                lines.add(
                        "    %s waits %.0f s for %s"
                                .formatted(wait.operation(), wait.seconds(), wait.waitsFor()));
            }
        }
        return lines;
    }

    /** A mount has no operations before its first report. */
    private static String throughput(@Nullable Operations operations) {
        return Units.bytes(operations == null ? 0 : operations.bytesPerSecond());
    }

    private static String latency(@Nullable Operations operations) {
        double ms = operations == null ? 0 : operations.p99Ms();
        return ms == 0 ? "-" : (ms < 10 ? "%.1f ms" : "%.0f ms").formatted(ms);
    }

    private void showProcesses(Path mountPoint, boolean live) throws InterruptedException {
        List<ProcessActivity> before = uses(mountPoint);
        while (pause()) {
            List<ProcessActivity> now = uses(mountPoint);
            List<ProcessRate> rates = rates(before, now, seconds);
            if (json.isSet()) {
                JsonOutput.print(rates);
            } else {
                List<String> lines = processes(rates);
                MountQueries.ask(mountPoint, MountInspector.WAITS, Wait[].class)
                        .forEach(
                                wait ->
                                        lines.add(
                                                "process %d (%s) waits %.0f s for %s"
                                                        .formatted(
                                                                wait.pid(),
                                                                wait.program(),
                                                                wait.seconds(),
                                                                wait.waitsFor())));
                print(live, lines);
            }
            if (!live) {
                return;
            }
            before = now;
        }
    }

    private static List<ProcessActivity> uses(Path mountPoint) {
        return MountQueries.ask(mountPoint, MountInspector.PROCESSES, ProcessActivity[].class);
    }

    /**
     * Computes the rates between two samples, with the busiest process first. Idle processes are
     * omitted.
     */
    static List<ProcessRate> rates(
            List<ProcessActivity> before, List<ProcessActivity> now, int seconds) {
        Map<Integer, ProcessActivity> old =
                before.stream()
                        .collect(Collectors.toMap(ProcessActivity::pid, Function.identity()));
        Set<Integer> living = now.stream().map(ProcessActivity::pid).collect(Collectors.toSet());
        // The earlier counts of a process that has exited move to the line with pid 0.
        ProcessActivity endedBefore =
                before.stream()
                        .filter(use -> use.pid() == 0 || !living.contains(use.pid()))
                        .reduce(NOTHING, TopCommand::together);
        return now.stream()
                .map(
                        use -> {
                            ProcessActivity first =
                                    use.pid() == 0
                                            ? endedBefore
                                            : old.getOrDefault(use.pid(), NOTHING);
                            return new ProcessRate(
                                    use.pid(),
                                    use.program(),
                                    (use.operations() - first.operations()) / seconds,
                                    (use.readBytes() - first.readBytes()) / seconds,
                                    (use.writtenBytes() - first.writtenBytes()) / seconds);
                        })
                .filter(rate -> rate.operationsPerSecond > 0)
                .sorted(Comparator.comparingLong(ProcessRate::operationsPerSecond).reversed())
                .toList();
    }

    private static ProcessActivity together(ProcessActivity one, ProcessActivity other) {
        return new ProcessActivity(
                0,
                "",
                one.operations() + other.operations(),
                one.readBytes() + other.readBytes(),
                one.writtenBytes() + other.writtenBytes());
    }

    private static List<String> processes(List<ProcessRate> rates) {
        var table = new Table().right("PID").left("PROGRAM").right("OPS/s", "READ/s", "WRITE/s");
        for (ProcessRate rate : rates) {
            table.add(
                    rate.pid,
                    rate.program,
                    rate.operationsPerSecond,
                    Units.bytes(rate.readBytesPerSecond),
                    Units.bytes(rate.writtenBytesPerSecond));
        }
        var lines = new ArrayList<>(List.of(table.header()));
        lines.addAll(table.rows());
        return lines;
    }
}
