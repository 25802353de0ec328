package org.keelfs.cli.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Endpoints;
import org.keelfs.base.Plural;
import org.keelfs.base.Poll;
import org.keelfs.cli.admin.MetadataBackupKey;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.host.Launcher;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.session.AdminConfig;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.cli.session.UnitOptions;
import org.keelfs.cli.volume.VolumeCommand;
import org.keelfs.config.ConfigFile;
import org.keelfs.model.ErasureCode;
import org.keelfs.rpc.RpcException;
import org.keelfs.security.pki.CertificateAuthority;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.NodeStatus;
import org.keelfs.wire.proto.MetadataProto.StatusReply;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The command {@code keelfs coord}. */
@Command(
        name = "coord",
        footer = "%nExample: keelfs coord --nodes n1,n2,n3 --replication 3",
        description = {
            "Runs the metadata server for the storage nodes of `keelfs node --listen`, until Ctrl-C.",
            "Makes the volume \"main\" for put and get. For several hosts, see `keelfs cluster create`."
        })
public final class CoordCommand implements Callable<Integer> {
    private static final int REPLICAS = 3;

    /** The exit code of a process that SIGINT has ended. */
    private static final int EXIT_INTERRUPTED = 130;

    @Mixin SharedDirectory directory = new SharedDirectory();

    @Option(
            names = "--nodes",
            required = true,
            split = ",",
            paramLabel = "NODE",
            description = "The nodes to wait for, each as its --id or its --listen.")
    List<String> nodes = new ArrayList<>();

    @Option(
            names = "--replication",
            paramLabel = "R",
            description =
                    "Replicas of each chunk without parity; default: 3, at most the number"
                            + " of nodes. Later starts keep the previous value.")
    @Nullable Integer replication;

    @Option(
            names = "--parity",
            paramLabel = "xor|K+M",
            converter = UnitOptions.CodeConverter.class,
            description =
                    "The volume's default: `put` stores fragments instead of replicas; xor is 2+1. Later starts keep it.")
    @Nullable ErasureCode parity;

    @Override
    public Integer call() throws Exception {
        checkOptions();
        LocalCluster cluster = directory.open();
        int replicas = replicas(cluster);
        Path config = SharedDirectory.prepare(cluster, _ -> configure(cluster, replicas));
        if (replicas == 2 && parity == null) {
            System.err.println(
                    "note: two replicas need both of their nodes; --replication 3 or --parity xor survives a lost node");
        }
        long beganNs = System.nanoTime();
        var server = new FutureTask<>(() -> Launcher.runServer("metadata-server", config));
        var _ = Thread.ofPlatform().name("keelfs-coord").start(server);
        while (!server.isDone() && !cluster.isListening(SharedDirectory.SERVER)) {
            Poll.pause(Poll.INTERVAL);
        }
        if (!server.isDone()) {
            setUp(cluster, replicas, server, beganNs);
        }
        try {
            return server.get();
        } catch (ExecutionException e) {
            throw e.getCause() instanceof Exception cause ? cause : e;
        }
    }

    private void checkOptions() {
        if (nodes.isEmpty()
                || Set.copyOf(nodes).size() < nodes.size()
                || !nodes.stream()
                        .allMatch(
                                node ->
                                        CertificateAuthority.isUsable(node)
                                                || node.matches("\\S+:[0-9]+"))) {
            throw new CliException(
                    ExitCode.USAGE, "--nodes names each node once, such as n1,n2,n3");
        }
        if (replication != null) {
            if (replication < 1 || replication > MessageLimits.REPLICAS_MAX) {
                throw new CliException(
                        ExitCode.USAGE,
                        "--replication is a number from 1 to %d, not '%d'"
                                .formatted(MessageLimits.REPLICAS_MAX, replication));
            }
            requireNodes("--replication " + replication, replication);
        }
        if (parity != null) {
            requireNodes("--parity " + parity, parity.fragments());
        }
    }

    private void requireNodes(String option, int count) {
        if (nodes.size() < count) {
            throw new CliException(
                    ExitCode.USAGE,
                    "%s needs %d --nodes or more, not %d".formatted(option, count, nodes.size()));
        }
    }

    /**
     * Returns the number of replicas. An existing volume keeps its number, and is recognized by its
     * password file, which is created with it.
     */
    private int replicas(LocalCluster cluster) {
        if (!Files.exists(cluster.paths().password())) {
            return replication != null ? replication : Math.min(REPLICAS, nodes.size());
        }
        int earlier = Integer.parseInt(ConfigFiles.setting(cluster.paths().coord(), "replication"));
        if (replication != null && replication != earlier) {
            throw new CliException(
                    ExitCode.USAGE,
                    "the volume in %s was made with --replication %d: leave the option out, and use keelfs volume set"
                            .formatted(cluster.directory(), earlier));
        }
        requireNodes("--replication " + earlier, earlier);
        return earlier;
    }

    private Path configure(LocalCluster cluster, int replicas) throws IOException {
        Path config = cluster.paths().config(SharedDirectory.SERVER);
        if (cluster.isListening(SharedDirectory.SERVER)) {
            throw new CliException(
                    ExitCode.IN_USE,
                    "another coord or another program has port %s of %s"
                            .formatted(ConfigFiles.setting(config, "port"), config));
        }
        SharedDirectory.remember(cluster, replicas);
        return config;
    }

    /** Makes the volume and waits for the nodes, unless the server ends first. */
    private void setUp(LocalCluster cluster, int replicas, Future<?> server, long beganNs)
            throws IOException, InterruptedException {
        try (var admin =
                new AdminConnection(ConfigFile.load(cluster.paths().admin(), AdminConfig.class))) {
            List<String> told = List.of();
            while (!server.isDone()) {
                try {
                    List<String> missing = missing(admin.status(), beganNs);
                    if (told.isEmpty()) {
                        MetadataBackupKey.setIfNew(cluster.paths(), admin.status());
                        VolumeCommand.makeMain(admin, replicas, cluster.paths().password());
                    }
                    if (missing.isEmpty()) {
                        if (parity != null && !setParity(cluster, parity, server)) {
                            return;
                        }
                        System.out.printf(
                                "ready: volume main in %s, %s%s; Ctrl-C stops the server%n",
                                cluster.directory(),
                                Plural.of(replicas, "replica"),
                                parity == null ? "" : ", put uses parity " + parity);
                        return;
                    }
                    if (!missing.equals(told)) {
                        System.err.println("waiting for " + String.join(", ", missing));
                        told = missing;
                    }
                } catch (RpcException e) {
                    if (!AdminConnection.mayBeStarting(e)) {
                        throw e;
                    }
                }
                Poll.pause(Poll.INTERVAL);
            }
        }
    }

    /** The nodes that have not reported since the start. */
    private List<String> missing(StatusReply status, long beganNs) {
        long sinceMs = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - beganNs);
        var missing = new ArrayList<>(nodes);
        for (NodeStatus node : status.getNodesList()) {
            if (node.getAlive() && node.getSilentMs() < sinceMs) {
                missing.removeAll(
                        List.of(node.getName(), Endpoints.of(node.getHost(), node.getPort())));
            }
        }
        return missing;
    }

    /**
     * Sets the volume's default erasure code, which is a rule for erasure-coded chunks (packs) on
     * its root directory. A child process sets the rule, because the memory of this process is
     * sized for a server.
     *
     * @return false if the server has terminated first
     */
    private static boolean setParity(LocalCluster cluster, ErasureCode code, Future<?> server)
            throws IOException, InterruptedException {
        Process child =
                new ProcessBuilder(
                                Launcher.SCRIPT,
                                "pack",
                                "rule",
                                "/",
                                "--parity=" + code,
                                "--after=0s",
                                "--min-size=0",
                                "--dir=" + cluster.directory())
                        .inheritIO()
                        .start();
        try {
            while (child.isAlive() && !server.isDone()) {
                Poll.pause(Poll.INTERVAL);
            }
            // Ctrl-C reaches the child too, and the child ends sooner than the server.
            if (server.isDone() || child.exitValue() == EXIT_INTERRUPTED) {
                return false;
            }
            if (child.exitValue() != ExitCode.OK) {
                throw new CliException(child.exitValue(), "--parity " + code + " was not set");
            }
            return true;
        } finally {
            child.destroy();
        }
    }
}
