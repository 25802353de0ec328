package org.keelfs.cli.host;

import java.nio.file.Path;
import java.util.ServiceLoader;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.process.Daemon;

/** Defines how Keelfs processes are started, and how they are recognized in the process list. */
public final class Launcher {
    /** The script that starts this program. */
    public static final String SCRIPT = System.getProperty("keelfs.launcher", "keelfs");

    /** The class that the script runs. */
    public static final String MAIN_CLASS = "org.keelfs.cli.Keelfs";

    /** The file name of the script that is the parent of a mount's processes. */
    public static final String SUPERVISOR = "mount-supervisor";

    private Launcher() {}

    /** Runs a server in this process until the server stops, and returns its exit code. */
    public static int runServer(String command, Path config) throws Exception {
        for (Daemon daemon : ServiceLoader.load(Daemon.class)) {
            if (daemon.name().equals(command)) {
                return daemon.run(config);
            }
        }
        throw new CliException(ExitCode.FAILURE, "this distribution does not contain " + command);
    }
}
