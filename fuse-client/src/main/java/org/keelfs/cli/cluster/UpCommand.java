package org.keelfs.cli.cluster;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Poll;
import org.keelfs.cli.host.PasswordFile;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** The command {@code keelfs up}. */
@Command(
        name = "up",
        hidden = true,
        description = {
            "In a checkout, run this command as scripts/up.",
            "Starts metadata servers, storage nodes and mounts as processes of their own, makes the volume"
                    + " \"main\", and mounts it at DIR/mnt (with several mounts: DIR/mnt1, DIR/mnt2, ...). What"
                    + " runs already is left alone.",
            "Times and limits of all processes can be set by the environment, for example KEELFS_HEAL_AFTER=30s;"
                    + " \"scripts/keelfs config describe metadata-server\" and the like document them."
        })
public final class UpCommand implements Callable<Integer> {
    private static final int COUNT_MAX = 99;
    private static final int METADATA_MAX = 5;

    @Spec @Nullable CommandSpec spec;

    @Option(
            names = "--dir",
            paramLabel = "DIR",
            defaultValue = "run",
            description = "Where everything is kept; default: ./run.")
    Path directory = Path.of("run");

    @Mixin Counts wanted = new Counts();

    @Option(
            names = "--racks",
            paramLabel = "Q",
            defaultValue = "" + COUNT_MAX,
            description = "Racks that new nodes are spread over; default: each node has its own.")
    int racks;

    @Option(
            names = "--base-port",
            paramLabel = "P",
            defaultValue = "0",
            description = "First of the ports to take on 127.0.0.1; default: free ones.")
    int basePort;

    @Option(names = "--foreground", description = "Stay, and stop everything on Ctrl-C.")
    boolean foreground;

    /** What this host lacks for a mount, as scripts/up has found. Then only the servers start. */
    @Option(names = "--mount-needs", hidden = true)
    @Nullable String mountNeeds;

    /** The options for the size of the cluster. A field is null if its option is not given. */
    static final class Counts {
        @Option(
                names = "--metadata",
                paramLabel = "M",
                description = "Metadata servers; default: 1, later as many as there are.")
        @Nullable Integer metadata;

        @Option(
                names = "--nodes",
                paramLabel = "N",
                description = "Storage nodes; default: 3, later what it was.")
        @Nullable Integer nodes;

        @Option(
                names = "--replicas",
                paramLabel = "R",
                description = "Replicas of each chunk; default: 3, at most N.")
        @Nullable Integer replicas;

        @Option(
                names = "--mounts",
                paramLabel = "K",
                description = "Mounts; default: 1, later what it was.")
        @Nullable Integer mounts;
    }

    @Override
    public Integer call() throws Exception {
        checkNumbers();
        var cluster = LocalCluster.at(directory, basePort);
        List<String> missing;
        try (var _ = cluster.lock()) {
            missing = start(cluster);
        }

        if (foreground) {
            stay(cluster.directory());
        }
        if (!missing.isEmpty()) {
            throw new CliException(ExitCode.FAILURE, "not started: " + String.join(" ", missing));
        }
        return ExitCode.OK;
    }

    /** Returns the servers that did not start. */
    private List<String> start(LocalCluster cluster) throws Exception {
        LocalCluster.Size size = size(cluster);
        List<String> servers =
                new LocalServers(cluster).grownTo(Objects.requireNonNullElse(wanted.metadata, 0));
        cluster.requireNoFilesOfOthers();
        cluster.requireOwnStores();
        cluster.makeDirectories();
        cluster.remember(size);
        Path password = cluster.password(PasswordFile.ofEnvironment());
        cluster.makeCertificates(
                servers, IntStream.rangeClosed(1, size.nodes()).mapToObj(i -> "node" + i).toList());
        cluster.configure(servers, size, racks);
        Map<String, String> environment =
                password.equals(cluster.paths().password())
                        ? Map.of()
                        : Map.of("KEELFS_PASSWORD_FILE", password.toString());
        var processes = new LocalProcesses(cluster, environment);
        var abandon = new Thread(processes::onInterrupt, "abandon");
        Runtime.getRuntime().addShutdownHook(abandon);
        var running =
                mountNeeds == null ? size : new LocalCluster.Size(size.nodes(), size.replicas(), 0);
        var start = new LocalStart(cluster, processes, servers, running, password);
        try {
            start.run();
        } catch (Exception e) {
            processes.abandon();
            throw e;
        }
        var _ = Runtime.getRuntime().removeShutdownHook(abandon);
        start.show();
        if (mountNeeds != null) {
            System.out.println("\nNothing is mounted: a mount needs " + mountNeeds + ".");
        }
        start.suggest();
        return start.failed();
    }

    private void checkNumbers() {
        check("--metadata", wanted.metadata, 1, METADATA_MAX);
        check("--nodes", wanted.nodes, 1, COUNT_MAX);
        check("--racks", racks, 1, COUNT_MAX);
        check("--replicas", wanted.replicas, 1, 7);
        check("--mounts", wanted.mounts, 1, COUNT_MAX);
        check("--base-port", basePort == 0 ? null : basePort, 1_024, 65_000);
        if (wanted.nodes != null && wanted.replicas != null && wanted.replicas > wanted.nodes) {
            throw tooFewNodes(wanted.replicas, wanted.nodes);
        }
    }

    private static void check(String option, @Nullable Integer value, int min, int max) {
        if (value != null && (value < min || value > max)) {
            throw new CliException(
                    ExitCode.USAGE,
                    "%s is a number from %d to %d, not '%d'".formatted(option, min, max, value));
        }
    }

    private static CliException tooFewNodes(int replicas, int nodes) {
        return new CliException(
                ExitCode.USAGE,
                "--replicas %d needs as many --nodes or more, not %d".formatted(replicas, nodes));
    }

    /**
     * Determines the size of the cluster. The options of an earlier `up` stay in effect, and the
     * number of nodes never decreases.
     */
    private LocalCluster.Size size(LocalCluster cluster) throws IOException {
        int earlierNodes = cluster.earlier("nodes");
        int nodes = wanted.nodes != null ? wanted.nodes : earlierNodes > 0 ? earlierNodes : 3;
        if (nodes < earlierNodes) {
            System.err.printf("up: keeps all %d nodes, they hold data%n", earlierNodes);
            nodes = earlierNodes;
        }
        int replicas = cluster.earlier("replicas");
        if (replicas == 0) {
            replicas = wanted.replicas != null ? wanted.replicas : Math.min(nodes, 3);
        } else if (wanted.replicas != null && wanted.replicas != replicas) {
            throw new CliException(
                    ExitCode.USAGE,
                    "the volume in %s was made with --replicas %d"
                            .formatted(cluster.directory(), replicas));
        }
        if (replicas > nodes) {
            throw tooFewNodes(replicas, nodes);
        }
        int mounts = wanted.mounts != null ? wanted.mounts : Math.max(1, cluster.earlier("mounts"));
        return new LocalCluster.Size(nodes, replicas, mounts);
    }

    /** Runs {@code down}. The handler of the root command prints a failure as one line. */
    private int down(Path dir) {
        CommandLine root = Objects.requireNonNull(spec).root().commandLine();
        var down = new CommandLine(new DownCommand()).setExpandAtFiles(false);
        down.setExecutionExceptionHandler(root.getExecutionExceptionHandler());
        return down.execute("--dir", dir.toString());
    }

    /** Waits for a signal, and then stops everything. */
    private void stay(Path dir) throws InterruptedException {
        Runnable down = () -> Runtime.getRuntime().halt(down(dir));
        Runtime.getRuntime().addShutdownHook(new Thread(down, "down"));
        System.out.println("Ctrl-C stops it");
        Poll.pause(Duration.ofDays(Integer.MAX_VALUE));
    }
}
