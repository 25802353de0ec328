package org.keelfs.cli.host;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.keelfs.base.Printable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;

/** Runs servers as systemd units. The units are enabled, so that they also start at boot. */
public final class SystemdServices implements Services {
    /** The user that runs the metadata server. The package creates it. */
    private static final String SERVER_USER = "keelfs:keelfs";

    /**
     * The user that runs the storage nodes. It is a separate user, so that nodes cannot read the
     * metadata server's files.
     */
    private static final String NODE_USER = "keelfs-node:keelfs-node";

    private static final Path UNITS = Path.of("/etc/systemd/system");

    private final InstallPaths paths;

    /** Units that this process has started, by server. */
    private final Map<ServerProcess, String> started = new LinkedHashMap<>();

    SystemdServices(InstallPaths paths) {
        this.paths = paths;
    }

    /** Whether a package has installed the units of the servers. A tarball has none. */
    static boolean hasUnits() {
        return Files.exists(Path.of("/usr/lib/systemd/system/keelfs-metadata.service"));
    }

    @Override
    public void start(ServerProcess server) throws IOException, InterruptedException {
        String unit = unitOf(server);
        Files.createDirectories(server.store());
        String user = server.isMetadataServer() ? SERVER_USER : NODE_USER;
        Path home = server.isMetadataServer() ? paths.data() : paths.nodePki();
        command("chown", "--recursive", user, home.toString(), server.store().toString());
        if (server.isMetadataServer()) {
            // If the configuration contains a secret, only the file's group may read it.
            command("chgrp", "keelfs", server.config().toString());
        }
        if (!server.store().startsWith(home)) {
            allow(unit, server.store(), user);
        }
        command("systemctl", "enable", "--now", unit);
        started.put(server, unit);
    }

    private static String unitOf(ServerProcess server) {
        return server.isMetadataServer()
                ? "keelfs-metadata.service"
                : "keelfs-node@" + server.name().replace("node", "") + ".service";
    }

    private static void allow(String unit, Path store, String owner)
            throws IOException, InterruptedException {
        Path directory = Files.createDirectories(UNITS.resolve(unit + ".d"));
        Files.writeString(directory.resolve("disk.conf"), dropIn(store, owner));
        command("systemctl", "daemon-reload");
    }

    /**
     * Returns a drop-in that grants a unit write access to its own disk only, and starts the unit
     * only once the disk is mounted.
     */
    public static String dropIn(Path store, String owner) {
        String path = store.toAbsolutePath().toString();
        if (path.chars().anyMatch(Printable::isControl)) {
            throw new CliException(
                    ExitCode.USAGE,
                    "the path of a disk must have no control characters: " + Printable.of(path));
        }
        String escaped = path.replace("\\", "\\\\").replace("\"", "\\\"").replace("%", "%%");
        // Create the directory if it is missing, as on a new disk, so that the server can start
        // and report what it needs.
        String text =
                """
                [Unit]
                RequiresMountsFor="%1$s"
                [Service]
                ExecStartPre=+/bin/sh -c 'test -d "$$0" || install -d -m 700 -o %2$s "$$0"' "%3$s"
                ReadWritePaths="-%1$s"
                """;
        return text.formatted(escaped, owner.replace(":", " -g "), escaped.replace("$", "$$"));
    }

    @Override
    public void check() {
        for (Map.Entry<ServerProcess, String> each : started.entrySet()) {
            if (isFailed(each.getValue())) {
                throw new CliException(
                        ExitCode.FAILURE,
                        "%s has ended: see journalctl -u %s. If it was removed from the cluster, disable that unit and remove %s"
                                .formatted(
                                        each.getKey().name(),
                                        each.getValue(),
                                        each.getKey().config()));
            }
        }
    }

    @Override
    public String lastMessage(ServerProcess server) throws IOException, InterruptedException {
        return ServerLog.lastMessage(
                run("journalctl", "--unit", unitOf(server), "--lines=200", "--output=cat")
                        .output());
    }

    private static boolean isFailed(String unit) {
        try {
            return run("systemctl", "is-failed", "--quiet", unit).code() == 0;
        } catch (IOException _) {
            return false;
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    @Override
    public void run() {}

    @Override
    public void close() {}

    private record Ended(int code, String output) {}

    /** Runs a command and returns its output. Throws when the command fails. */
    public static String command(String... words) throws IOException, InterruptedException {
        Ended ended = run(words);
        if (ended.code != 0) {
            throw new CliException(
                    ExitCode.FAILURE, String.join(" ", words) + ": " + ended.output.strip());
        }
        return ended.output;
    }

    private static Ended run(String... words) throws IOException, InterruptedException {
        Process process = new ProcessBuilder(List.of(words)).redirectErrorStream(true).start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        return new Ended(process.waitFor(), output);
    }
}
