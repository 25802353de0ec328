package org.keelfs.it.chaos;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.keelfs.config.ConfigFile;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.StoreDamage;

/**
 * Sets up the features that {@code --all} enables in addition to the usual workloads, and runs
 * their final checks. Alice owns a private volume, and Bob is its other member. Used by the main
 * thread.
 */
final class AllFeatures implements AutoCloseable {
    private static final String PRIVATE = "diary";
    private static final Duration SAMPLE_INTERVAL = Duration.ofSeconds(90);

    /** An empty store, and the deleted data that one segment may keep. */
    private static final int EMPTY_DISK_MIB_MAX = 16;

    /**
     * A fault can leave orphaned chunks, which are removed after the node's next report, within 10
     * minutes.
     */
    private static final Duration SPACE_TIMEOUT = ChaosCluster.STEP_TIMEOUT.plusMinutes(10);

    private final Cluster cluster;
    private final ChaosCluster steps;
    private final ChaosDisks disks;
    private final ChaosCommands admin;
    private final ChaosCommands alice;
    private final ChaosVolume diary;
    private final ProcessGrowth growth = new ProcessGrowth();

    /** The processes of the users' mounts and of the NBD servers, by name. */
    private final Map<String, Process> processes = new LinkedHashMap<>();

    private long nextSampleNs = System.nanoTime();

    AllFeatures(Cluster cluster, ChaosCluster steps) {
        this.cluster = cluster;
        this.steps = steps;
        this.disks = new ChaosDisks(cluster);
        this.admin = new ChaosCommands(cluster, Map.of());
        this.alice = user("alice");
        var points =
                Stream.of("alice.mnt", "bob.mnt", "fresh.mnt").map(cluster.directory()::resolve);
        this.diary = new ChaosVolume(PRIVATE, points.toList(), alice.login());
    }

    private ChaosCommands user(String name) {
        return new ChaosCommands(
                cluster, Map.of("XDG_CONFIG_HOME", cluster.directory().resolve(name).toString()));
    }

    /**
     * Starts the cluster with all features, and returns their workloads.
     *
     * @param local a directory outside of the mounts
     */
    List<ChaosJob> start(Path local) throws IOException {
        disks.mount();
        cluster.environment().put(ConfigFile.environmentName("relay"), "on");
        cluster.environment().put(ConfigFile.environmentName("quic"), "true");
        // A large cache would fill during the whole run, and look like a leak.
        cluster.environment().put(ConfigFile.environmentName("clean-cache"), "32M");
        cluster.up();
        cluster.stop("mount2");
        Files.writeString(
                cluster.config("mount2"),
                "transport: quic\ncache-dir: %s\ncache-size: 128M\n"
                        .formatted(cluster.data("mount2-cache")),
                StandardOpenOption.APPEND);
        cluster.up();
        startPrivateVolume();
        admin.require("quota set / --size 10G --files 1000000");
        admin.require("quota set --user bob --size 10G --volume " + PRIVATE);
        admin.require("snapshot schedule --keep 1m:2");
        alice.require("snapshot schedule --keep 2m:2 --volume " + PRIVATE);
        ChaosVolume main = ChaosVolume.main(cluster);
        return List.of(
                new ChaosJob(new QuotaWorkload(), main),
                new ChaosJob(new DirectWorkload(), main),
                new ChaosJob(new MaildirWorkload(), main),
                new ChaosJob(new BlockWorkload(serveDevice(local)), main),
                new ChaosJob(new FilesWorkload(local.resolve(PRIVATE)), diary),
                new ChaosJob(new LogWorkload(), diary),
                new ChaosJob(new PackWorkload(Duration.ofSeconds(20)), diary),
                new ChaosJob(new RekeyWorkload(), diary));
    }

    private void startPrivateVolume() throws IOException {
        ChaosCommands bob = user("bob");
        alice.require("login " + admin.require("user add alice"));
        bob.require("login " + admin.require("user add bob"));
        admin.require("quota set --new-private-volumes --size 100G --files 1000000");
        alice.require("volume create %s --private".formatted(PRIVATE));
        bob.require("volume accept " + alice.require("volume grant %s bob".formatted(PRIVATE)));
        for (String user : List.of("alice", "bob")) {
            alice.require("access grant / %s write --volume %s".formatted(user, PRIVATE));
        }
        mount(alice, 1);
        mount(bob, 2);
    }

    private void mount(ChaosCommands asUser, int number) throws IOException {
        Path point = Files.createDirectory(diary.mount(number));
        start(
                asUser,
                PRIVATE + number,
                List.of("mount", PRIVATE, point.toString()),
                () -> cluster.mounted().contains(point));
    }

    /** Returns the sockets of the device's hosts. */
    private List<Path> serveDevice(Path local) throws IOException {
        admin.require(
                "block create %s --shared --size %dM"
                        .formatted(BlockWorkload.DEVICE, BlockWorkload.DEVICE_MIB));
        var sockets = new ArrayList<Path>();
        for (int host = 1; host <= ChaosCluster.MOUNTS; host++) {
            // The path of the run may be too long for a socket.
            Path socket = Path.of("/run", local.getFileName() + ".nbd" + host);
            start(
                    admin,
                    "nbd" + host,
                    List.of("block", "serve", BlockWorkload.DEVICE, "--socket", socket.toString()),
                    () -> Files.exists(socket));
            sockets.add(socket);
        }
        return sockets;
    }

    private void start(
            ChaosCommands user, String name, List<String> arguments, BooleanSupplier ready)
            throws IOException {
        processes.put(name, user.start(name, arguments));
        Cluster.await(
                ChaosCluster.STEP_TIMEOUT,
                name + " to be ready",
                () -> running(name).isAlive() && ready.getAsBoolean());
    }

    private Process running(String name) {
        Process process = Objects.requireNonNull(processes.get(name));
        if (!process.isAlive()) {
            throw new AssertionError(
                    name
                            + " has ended by itself: "
                            + cluster.log(name).lines().reduce("", (_, line) -> line));
        }
        return process;
    }

    /**
     * Samples the resource usage of all processes, unless that was done recently. Called while no
     * fault is active.
     */
    void measureIfDue() {
        if (System.nanoTime() - nextSampleNs >= 0) {
            nextSampleNs = System.nanoTime() + SAMPLE_INTERVAL.toNanos();
            cluster.parts()
                    .forEach(
                            part ->
                                    growth.measure(
                                            part, cluster.pid(steps.running(part)).orElseThrow()));
            processes.keySet().forEach(name -> growth.measure(name, jvmOf(running(name))));
        }
    }

    /** Returns the process ID of a command's JVM, which for a mount is the supervisor's child. */
    private static long jvmOf(Process command) {
        return Stream.concat(Stream.of(command.toHandle()), command.children())
                .filter(process -> process.info().command().orElse("").endsWith("/java"))
                .findFirst()
                .orElseThrow()
                .pid();
    }

    /** Starts the mount for the last check of the private volume. */
    void startFreshMount() throws IOException {
        mount(alice, ChaosCluster.FRESH_MOUNT);
    }

    /**
     * Runs the checks that no workload covers, and deletes everything. Returns lines for the
     * summary.
     */
    String check() throws InterruptedException {
        String text = checkNetworks();
        admin.require("fsck --deep");
        admin.require("audit verify");
        long usedMib = disks.usedMibMax();
        deleteEverything();
        admin.require("fsck --deep");
        return text
                + "fsck --deep and audit verify are clean.\n"
                + "The fullest disk had %d MiB, and has %d MiB after the deletion of everything.\n"
                        .formatted(usedMib, disks.usedMibMax())
                + growth.check();
    }

    /**
     * Verifies that relaying and QUIC were used, because a mount that ignored its settings would
     * pass all other checks.
     */
    private String checkNetworks() {
        long relayed =
                (long) StoreDamage.metric(cluster, "mount1", "keelfs_mount_relay_bytes_total");
        if (relayed <= 0) {
            throw new AssertionError("mount1 has relayed no write");
        }
        String udp =
                "ss -Huanp | grep -c 'pid=%d,' || true"
                        .formatted(cluster.pid("mount2").orElseThrow());
        if (Shell.bash(Path.of("/"), Map.of(), udp, ChaosCluster.STEP_TIMEOUT)
                .orThrow()
                .strip()
                .equals("0")) {
            throw new AssertionError("mount2 has no UDP socket, so it does not use QUIC");
        }
        return "mount1 has relayed %d MiB, and mount2 has used QUIC.\n".formatted(relayed >> 20);
    }

    private void deleteEverything() throws InterruptedException {
        steps.note("everything is deleted");
        for (int host = 1; host <= ChaosCluster.MOUNTS; host++) {
            Process server = running("nbd" + host);
            server.destroy();
            if (!server.waitFor(ChaosCluster.STEP_TIMEOUT) || server.exitValue() != 0) {
                throw new AssertionError(
                        "block serve has not ended in order: " + cluster.log("nbd" + host));
            }
        }
        for (ChaosVolume volume : List.of(ChaosVolume.main(cluster), diary)) {
            var owner = new ChaosCommands(cluster, volume.login());
            if (!owner.require("snapshot list --json --volume " + volume.name())
                    .contains("\"name\"")) {
                throw new AssertionError(
                        "the schedule of " + volume.name() + " has taken no snapshot");
            }
            owner.require("snapshot schedule --off --volume " + volume.name());
            var point = Map.of("point", volume.mount(1).toString());
            Shell.bash(Path.of("/"), point, "rm -r \"$point\"/*", ChaosCluster.STEP_TIMEOUT)
                    .orThrow();
            Shell.bash(Path.of("/"), point, "ls \"$point/.snapshots\"", ChaosCluster.STEP_TIMEOUT)
                    .orThrow()
                    .lines()
                    .forEach(
                            name ->
                                    owner.require(
                                            "snapshot remove %s --volume %s"
                                                    .formatted(name, volume.name())));
        }
        var _ =
                steps.await(
                        "chunks, packs or snapshots are left",
                        status ->
                                status.chunks()
                                                + status.packs().packs()
                                                + status.snapshots().count()
                                                + status.deletedChunksWaiting()
                                        == 0);
        var _ =
                steps.await(
                        SPACE_TIMEOUT,
                        "a disk still has more than %d MiB".formatted(EMPTY_DISK_MIB_MAX),
                        _ -> disks.usedMibMax() <= EMPTY_DISK_MIB_MAX);
    }

    /** Terminates the processes that the cluster does not manage. */
    @Override
    public void close() {
        processes.values().forEach(Process::destroy);
        // Process.onExit goes by the PID, which another process may have by now.
        try {
            for (Process process : processes.values()) {
                boolean _ = process.waitFor(ChaosWorkers.CALL_TIMEOUT);
                boolean _ = process.destroyForcibly().waitFor(ChaosWorkers.CALL_TIMEOUT);
            }
        } catch (InterruptedException _) {
            processes.values().forEach(Process::destroyForcibly);
            Thread.currentThread().interrupt();
        }
    }
}
