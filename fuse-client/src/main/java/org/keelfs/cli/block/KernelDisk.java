package org.keelfs.cli.block;

import java.io.File;
import java.io.IOException;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.keelfs.cli.host.Launcher;
import org.keelfs.cli.host.MountTable;
import org.keelfs.cli.host.Owner;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.fuse.kernel.IoFlusher;

/**
 * Attaches a Keelfs block device to this host as /dev/nbdN. It runs {@code keelfs block serve} in
 * the background, and has nbd-client(8) hand the server's socket to the kernel. One directory below
 * /run holds all state of an attached device.
 */
final class KernelDisk {
    private static final Path RUN = Path.of("/run/keelfs-block");
    private static final Path FIRST_DISK = Path.of("/dev/nbd0");
    private static final Pattern DISK = Pattern.compile("/dev/nbd\\d+");

    /**
     * Passed explicitly, because nbd-client does not ask the server for the block size, and a
     * shared device refuses smaller blocks.
     */
    private static final String BLOCK_BYTES = "4096";

    private static final long POLL_MS = 50;

    /** Less than TimeoutStopSec of the systemd unit. */
    private static final long STOP_SECONDS = 100;

    private final String name;
    private final Path directory;
    private final Path socket;
    private final Path log;

    /** A link to /dev/nbdN, whose number differs from boot to boot. */
    private final Path link;

    /**
     * File with the pid of the process that connected the disk. It reveals whether another program
     * has taken over the disk since.
     */
    private final Path connectedBy;

    private record Outcome(boolean isSuccess, String output) {}

    KernelDisk(String name) {
        this.name = name;
        String encoded = URLEncoder.encode(name, StandardCharsets.UTF_8);
        if (encoded.matches("\\.{0,2}")) {
            throw new CliException(ExitCode.USAGE, "'" + name + "' is not a name of a device");
        }
        this.directory = RUN.resolve(encoded);
        this.socket = directory.resolve("socket");
        this.log = directory.resolve("log");
        this.link = directory.resolve("disk");
        this.connectedBy = directory.resolve("connected-by");
    }

    /**
     * Attaches the device, and returns the disk's path. A failure leaves no process and no file
     * behind.
     */
    Path attach(List<String> serveOptions) throws IOException, InterruptedException {
        checkHost();
        Files.createDirectories(RUN);
        if (Files.exists(directory)) {
            throw new CliException(
                    ExitCode.IN_USE, "a device " + name + " is attached already; detach it first");
        }
        Files.createDirectory(directory);
        boolean isAttached = false;
        try {
            startServer(serveOptions);
            String said = runOrThrow("nbd-client", "-unix", socket.toString(), "-b", BLOCK_BYTES);
            Matcher named = DISK.matcher(said);
            if (!named.find()) {
                throw new IOException("nbd-client named no disk: " + lastLine(said));
            }
            Path disk = Path.of(named.group());
            Files.writeString(connectedBy, connector(disk));
            Files.createSymbolicLink(link, disk);
            isAttached = true;
            return disk;
        } finally {
            if (!isAttached) {
                stopServer();
                removeFiles();
            }
        }
    }

    private static void checkHost() throws InterruptedException {
        if (!Files.exists(FIRST_DISK)
                && !(run("modprobe", "nbd").isSuccess() && Files.exists(FIRST_DISK))) {
            throw new CliException(
                    ExitCode.FAILURE,
                    "this host has no /dev/nbd0, and `modprobe nbd` gives none; `keelfs block serve` works without it");
        }
        if (Owner.ofThisProcess().uid() != 0) {
            throw new CliException(ExitCode.REFUSED, "only root can attach a device");
        }
        if (!run("sh", "-c", "command -v nbd-client").isSuccess()) {
            throw new CliException(
                    ExitCode.FAILURE, "nbd-client is missing: apt-get install nbd-client");
        }
    }

    private void startServer(List<String> options) throws IOException, InterruptedException {
        // In a session of its own, the server outlives the terminal.
        var command = new ArrayList<>(List.of("setsid", Launcher.SCRIPT, "block", "serve"));
        command.addAll(options);
        command.addAll(List.of(socketOption(), "--", name));
        boolean _ = IoFlusher.markThisThread();
        Process server =
                new ProcessBuilder(command)
                        .redirectInput(new File("/dev/null"))
                        .redirectOutput(log.toFile())
                        .redirectErrorStream(true)
                        .start();
        while (!Files.readString(log).contains(BlockServe.URI_PREFIX)) {
            if (server.waitFor(POLL_MS, TimeUnit.MILLISECONDS)) {
                String why = lastLine(Files.readString(log)).replace("keelfs block serve: ", "");
                throw new CliException(Math.max(server.exitValue(), ExitCode.FAILURE), why);
            }
        }
    }

    /** Detaches the device. Also cleans up after a server that has died. */
    void detach() throws IOException, InterruptedException {
        if (!Files.exists(directory)) {
            throw new CliException(ExitCode.NOT_FOUND, name + " is not attached on this host");
        }
        if (Owner.ofThisProcess().uid() != 0) {
            throw new CliException(ExitCode.REFUSED, "only root can detach a device");
        }
        boolean isSaved = true;
        if (Files.isSymbolicLink(link)) {
            Path disk = Files.readSymbolicLink(link);
            if (connector(disk).equals(Files.readString(connectedBy))) {
                // lsblk also sees partitions, logical volumes and swap.
                String points = runOrThrow("lsblk", "-nro", "MOUNTPOINT", disk.toString());
                if (!points.isBlank()) {
                    throw new CliException(
                            ExitCode.IN_USE, disk + " is mounted at " + lastLine(points));
                }
                isSaved = run("sync", disk.toString()).isSuccess();
                runOrThrow("nbd-client", "-d", disk.toString());
            }
        }
        stopServer();
        String last = Files.exists(log) ? lastLine(Files.readString(log)) : "";
        removeFiles();
        if (!isSaved) {
            throw new CliException(
                    ExitCode.UNSAVED,
                    name
                            + " is detached, but its last writes may be lost; the log ended with: "
                            + last);
        }
    }

    /**
     * Returns the pid of the process that connected a disk, or an empty string if the disk is free.
     */
    private static String connector(Path disk) throws IOException {
        Path pid = Path.of("/sys/block").resolve(disk.getFileName()).resolve("pid");
        return Files.exists(pid) ? Files.readString(pid) : "";
    }

    private String socketOption() {
        return "--socket=" + socket;
    }

    private void stopServer() {
        for (ProcessHandle server : ProcessHandle.allProcesses().filter(this::isServer).toList()) {
            server.destroy();
            if (!server.onExit()
                    .thenApply(_ -> true)
                    .completeOnTimeout(false, STOP_SECONDS, TimeUnit.SECONDS)
                    .join()) {
                throw new CliException(
                        ExitCode.UNREACHABLE,
                        "process " + server.pid() + " is still saving; see " + log);
            }
        }
    }

    private boolean isServer(ProcessHandle process) {
        return MountTable.arguments(Path.of("/proc", Long.toString(process.pid())))
                .contains(socketOption());
    }

    private void removeFiles() throws IOException {
        for (Path path :
                List.of(link, connectedBy, socket, MarkedDevice.markerOf(socket), log, directory)) {
            Files.deleteIfExists(path);
        }
    }

    private static Outcome run(String... command) throws InterruptedException {
        try {
            Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
            String output =
                    new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            return new Outcome(process.waitFor() == 0, output);
        } catch (IOException e) {
            return new Outcome(false, e.toString());
        }
    }

    private static String runOrThrow(String... command) throws IOException, InterruptedException {
        Outcome outcome = run(command);
        if (!outcome.isSuccess()) {
            throw new IOException(
                    command[0] + " failed: " + outcome.output().strip().replace('\n', ' '));
        }
        return outcome.output();
    }

    private static String lastLine(String text) {
        return text.strip().lines().reduce("", (_, later) -> later);
    }
}
