package org.keelfs.cli.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.keelfs.base.Endpoints;
import org.keelfs.base.Plural;
import org.keelfs.base.Poll;
import org.keelfs.cli.admin.MetadataBackupKey;
import org.keelfs.cli.admin.StatusCommand;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.host.InstallPaths;
import org.keelfs.cli.host.Launcher;
import org.keelfs.cli.host.MountTable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.cli.output.Table;
import org.keelfs.cli.session.AdminConfig;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.cli.volume.VolumeCommand;
import org.keelfs.client.activity.Processes;
import org.keelfs.config.ConfigFile;
import org.keelfs.fuse.kernel.MountPoint;
import org.keelfs.rpc.MemberList;
import org.keelfs.rpc.RpcException;
import org.keelfs.wire.proto.MetadataProto.MemberStatus;
import org.keelfs.wire.proto.MetadataProto.StatusReply;

/**
 * Performs one start of a local cluster. It launches the servers and mounts that are not running,
 * creates the volume if necessary, and waits until everything responds.
 */
final class LocalStart {
    /**
     * How long the processes have to respond. Most of this time is for stores that have to recover.
     */
    private static final long START_S = 120;

    static final long PROGRESS_S = 3;

    private final LocalCluster cluster;
    private final LocalProcesses processes;
    private final LocalServers group;

    /** The metadata servers that should run. */
    private final List<String> servers;

    private final LocalCluster.Size size;
    private final Path password;
    private final long beganNs = System.nanoTime();
    private final List<String> failed = new ArrayList<>();
    private long toldS;

    LocalStart(
            LocalCluster cluster,
            LocalProcesses processes,
            List<String> servers,
            LocalCluster.Size size,
            Path password) {
        this.cluster = cluster;
        this.processes = processes;
        this.group = new LocalServers(cluster);
        this.servers = servers;
        this.size = size;
        this.password = password;
    }

    /** Storage nodes and metadata servers that did not start. */
    List<String> failed() {
        return failed;
    }

    /** Starts the processes that do not run, and waits for them. */
    void run() throws Exception {
        startServers();
        List<String> missing =
                IntStream.rangeClosed(1, size.mounts())
                        .mapToObj(i -> "mount" + i)
                        .filter(name -> !isMounted(name))
                        .toList();
        var admin = ConfigFile.load(cluster.paths().admin(), AdminConfig.class);
        try (var server = new AdminConnection(admin)) {
            StatusReply status = await(server, "the metadata server");
            while (!awaitedServers(status).isEmpty()) {
                Poll.pause(Poll.INTERVAL);
                status = await(server, String.join(" ", awaitedServers(status)));
            }
            if (servers.size() > 1) {
                // Store the member list, because the next command may find the first server dead.
                MemberList.write(
                        MemberList.fileBeside(admin.cert()),
                        status.getMembersList().stream().map(MemberStatus::getMember).toList());
            }
            MetadataBackupKey.setIfNew(cluster.paths(), status);
            if (!missing.isEmpty() || size.mounts() == 0) {
                VolumeCommand.makeMain(server, size.replicas(), password);
                for (String name : missing) {
                    startMount(name);
                }
            }
            while (heard(status)
                    < size.nodes() - failed.stream().filter(LocalStart::isNode).count()) {
                Poll.pause(Poll.INTERVAL);
                status = await(server, "storage nodes");
            }
        }
        for (String name : missing) {
            while (!MountPoint.isAlive(mountPoint(name))) {
                look(name);
                startMount(name);
                Poll.pause(Poll.INTERVAL);
            }
        }
    }

    /**
     * Whether this process has to be started. One that is being stopped becomes missing as soon as
     * it has exited.
     */
    private boolean isMissing(String name) {
        return processes.running(name) == 0
                && !processes.hasStarted(name)
                && !failed.contains(name);
    }

    private void startServers() throws IOException, InterruptedException {
        for (String name : servers) {
            if (isMissing(name)) {
                startMetadataServer(name);
            }
        }
        for (int i = 1; i <= size.nodes(); i++) {
            String name = "node" + i;
            if (isMissing(name)) {
                cluster.renewPorts(name, false, false);
                processes.start(name, "storage-node");
            }
        }
    }

    private void startMetadataServer(String name) throws IOException, InterruptedException {
        if (group.isWiped(name)) {
            System.err.printf(
                    "%1$s has no database. Is the disk mounted? If the database is lost: `keelfs metadata remove %1$s`, then up again%n",
                    name);
            onFailed(name);
            return;
        }
        boolean inUse = false;
        for (String kind : List.of("metadata", "node", "mount")) {
            inUse |=
                    cluster.files().names(kind).stream()
                            .anyMatch(other -> processes.running(other) != 0);
        }
        cluster.renewPorts(name, inUse, group.hasFixedPorts(name));
        group.maybeIntroduce(name);
        processes.start(name, "metadata-server");
    }

    /** The metadata servers that are not members yet, or are still starting. */
    private List<String> awaitedServers(StatusReply status) {
        if (servers.size() == 1) {
            return List.of();
        }
        List<String> members =
                status.getMembersList().stream().map(each -> each.getMember().getName()).toList();
        return servers.stream()
                .filter(name -> !failed.contains(name))
                .filter(
                        name ->
                                !members.contains(name)
                                        || (processes.hasStarted(name)
                                                && !cluster.isListening(name)))
                .toList();
    }

    private static boolean isNode(String name) {
        return name.startsWith("node");
    }

    /**
     * Records a failed process. The start continues if it is a storage node or a minority of the
     * metadata servers, and fails otherwise.
     */
    private void onFailed(String name) throws IOException {
        failed.add(name);
        List<String> members = group.members();
        boolean hasMajority =
                2 * members.stream().filter(failed::contains).count() < members.size();
        if (!isNode(name) && !(servers.contains(name) && hasMajority)) {
            throw new CliException(ExitCode.FAILURE, name + " did not start");
        }
    }

    /** Waits until the metadata server responds, and returns the cluster's status. */
    private StatusReply await(AdminConnection server, String what)
            throws IOException, InterruptedException {
        while (true) {
            look(what);
            try {
                // Check the port first, because a failed connection costs a hundred times as much.
                if (servers.stream().anyMatch(cluster::isListening)) {
                    return server.status();
                }
            } catch (RpcException e) {
                if (!AdminConnection.mayBeStarting(e)) {
                    throw e;
                }
            }
            Poll.pause(Poll.INTERVAL);
        }
    }

    /**
     * Counts the live storage nodes. The server considers a killed node alive for some time, so
     * after a start only new heartbeats are counted.
     */
    private long heard(StatusReply status) {
        long sinceMs = (System.nanoTime() - beganNs) / 1_000_000;
        return StatusCommand.alive(status, processes.hasStarted() ? sinceMs : Long.MAX_VALUE);
    }

    /** Checks for processes that did not start or have exited, and prints the progress. */
    private void look(String what) throws IOException, InterruptedException {
        for (String dead : processes.takeDead()) {
            onFailed(dead);
        }
        startServers();
        long seconds = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - beganNs);
        if (seconds > START_S) {
            throw new CliException(
                    ExitCode.UNREACHABLE, "%s did not respond in %d s".formatted(what, START_S));
        }
        if (seconds >= toldS + PROGRESS_S) {
            toldS = seconds;
            System.err.printf("waiting for %s (%d s)%n", what, seconds);
        }
    }

    // ---- mounts ----

    /** Returns the mount point in use, or else the one that follows from the number of mounts. */
    private Path mountPoint(String name) throws IOException {
        Path used = cluster.pid(name + ".dir");
        if (Files.exists(used) && processes.running(name) != 0) {
            return Path.of(Files.readString(used));
        }
        return cluster.directory()
                .resolve(size.mounts() == 1 ? "mnt" : name.replace("mount", "mnt"));
    }

    private boolean isMounted(String name) {
        try {
            return processes.running(name) != 0 && MountTable.typeAt(mountPoint(name)).isPresent();
        } catch (IOException _) {
            return false;
        }
    }

    private void startMount(String name) throws IOException, InterruptedException {
        if (!processes.hasStarted(name)
                && processes.running(name) != 0
                && ProcessHandle.of(processes.running(name))
                        .filter(MountTable::isConnected)
                        .filter(process -> !Processes.isStopped((int) process.pid()))
                        .isPresent()
                && !isMounted(name)) {
            // The old process still serves a container, and exits together with it.
            Files.delete(cluster.pid(name + ".pid"));
        }
        if (!isMissing(name)) {
            return;
        }
        Path point = mountPoint(name);
        Path file = cluster.pid(name + ".dir");
        Path earlier = Files.exists(file) ? Path.of(Files.readString(file)) : point;
        if (!earlier.equals(point)) {
            MountPoint.removeDead(earlier);
        }
        if (MountTable.typeAt(point).isPresent()) {
            // The new process replaces the dead mount. Until then no write reaches the local disk.
            MountPoint.abort(point);
        } else {
            Files.createDirectories(point);
            Files.setPosixFilePermissions(point, PosixFilePermissions.fromString("rwxr-xr-x"));
        }
        cluster.renewPorts(name, false, false);
        Files.writeString(file, point.toString());
        processes.start(name, "mount", "main", point.toString());
    }

    // ---- end ----

    void show() throws IOException {
        System.out.println("Keelfs is up in " + cluster.directory());
        var table = new Table().left("PROCESS", "PID", "LOCATION", "LOG");
        var all = new ArrayList<>(servers);
        all.addAll(cluster.files().names("node"));
        for (String name : all) {
            String port = ConfigFiles.setting(cluster.paths().config(name), "port");
            String at = Endpoints.of(cluster.address(name), String.valueOf(port));
            table.add(name, pid(name), at, processes.log(name));
        }
        for (int i = 1; i <= size.mounts(); i++) {
            String name = "mount" + i;
            Path at = mountPoint(name);
            table.add(name, pid(name), at, processes.log(name));
        }
        table.print();
        System.out.printf(
                "volume main, %s; password: %s%n", Plural.of(size.replicas(), "replica"), password);
        System.out.println("stop: " + command("down", ""));
    }

    /** Prints three commands to try, which can be pasted into a shell in the working directory. */
    void suggest() throws IOException {
        System.out.println("\nThings to try:");
        if (size.mounts() == 0) {
            suggest("echo hello | " + command("keelfs", " put - greeting"), "store a file");
            suggest(command("keelfs", " get greeting -"), "read it");
        } else {
            String written = shellWord(mountPoint("mount1").resolve("greeting"));
            String read = shellWord(mountPoint("mount" + size.mounts()).resolve("greeting"));
            suggest("echo hello >%s && cat %s".formatted(written, read), "write and read a file");
            suggest(command("keelfs", " status"), "show the health of the cluster");
        }
        suggest(command("keelfs", " dashboard"), "print a link to the dashboard");
    }

    private static void suggest(String command, String purpose) {
        System.out.printf("  %-56s  # %s%n", command, purpose);
    }

    /** The command line of a script, for this cluster. A package has only the script keelfs. */
    private String command(String script, String arguments) {
        Path launcher = Path.of(Launcher.SCRIPT);
        boolean installed = InstallPaths.INSTALLED;
        String program = shellWord(installed ? launcher : launcher.resolveSibling(script));
        String directory = shellWord(cluster.directory());
        return (program.contains("/") ? program : "./" + program)
                + (installed && !script.equals("keelfs") ? " " + script : "")
                + arguments
                + (directory.equals("run") && !installed ? "" : " --dir " + directory);
    }

    /** A path as one word of a shell, relative if it is below the working directory. */
    private static String shellWord(Path path) {
        Path here = Path.of("").toAbsolutePath();
        String word =
                (path.startsWith(here) && !path.equals(here) ? here.relativize(path) : path)
                        .toString();
        return word.matches("[\\w./-]+") ? word : "'" + word.replace("'", "'\\''") + "'";
    }

    private String pid(String name) {
        long pid = processes.running(name);
        return pid == 0 ? "-" : Long.toString(pid);
    }
}
