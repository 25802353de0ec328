package org.keelfs.cli.host;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;

/** Keeps the servers of this host running. */
public interface Services extends AutoCloseable {
    /** Starts a server, unless it runs. */
    void start(ServerProcess server) throws IOException, InterruptedException;

    /** Throws when a server has ended that should run. */
    void check();

    /** The last line in the log of a server. */
    String lastMessage(ServerProcess server) throws IOException, InterruptedException;

    /** Returns when the servers go on without this process, else waits for a signal. */
    void run() throws IOException, InterruptedException;

    @Override
    void close();

    /**
     * Chooses between systemd and this process.
     *
     * @param foreground the servers are to run as children of this process
     * @param paths with the logs of these children
     */
    static Services choose(boolean foreground, InstallPaths paths) {
        if (foreground) {
            return new ChildProcesses(paths.log());
        }
        if (!Files.isDirectory(Path.of("/run/systemd/system"))) {
            throw new CliException(
                    ExitCode.USAGE,
                    "no systemd runs here: --foreground keeps the servers in this process");
        }
        if (!Boolean.getBoolean("keelfs.installed")) {
            throw new CliException(
                    ExitCode.USAGE,
                    "this is a checkout without units for systemd: add --foreground");
        }
        return new SystemdServices(paths);
    }

    /** Starts all of them. */
    default void start(List<ServerProcess> servers) throws IOException, InterruptedException {
        for (ServerProcess server : servers) {
            start(server);
        }
    }
}
