package org.keelfs.cli.host;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;

/**
 * Starts the servers of this host and keeps them running, either as systemd units or as children of
 * this process.
 */
public interface Services extends AutoCloseable {
    /** Starts a server, unless it is already running. */
    void start(ServerProcess server) throws IOException, InterruptedException;

    /** Throws if a server that should be running has terminated. */
    void check();

    /** The last line in the log of a server. */
    String lastMessage(ServerProcess server) throws IOException, InterruptedException;

    /**
     * Returns at once if the servers keep running without this process. Otherwise it waits for a
     * signal.
     */
    void run() throws IOException, InterruptedException;

    @Override
    void close();

    /**
     * Chooses between systemd and child processes.
     *
     * @param foreground whether the servers run as children of this process
     * @param paths supplies the log directory for these children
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
        if (!InstallPaths.INSTALLED || !SystemdServices.hasUnits()) {
            throw new CliException(
                    ExitCode.USAGE,
                    "only the deb and the rpm have units for systemd: add --foreground");
        }
        return new SystemdServices(paths);
    }

    /** Starts all the given servers. */
    default void start(List<ServerProcess> servers) throws IOException, InterruptedException {
        for (ServerProcess server : servers) {
            start(server);
        }
    }
}
