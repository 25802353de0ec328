package org.keelfs.it.chaos;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.Shell;

/**
 * Runs {@code keelfs} commands against a cluster. A killed command leaves its temporary files in
 * the run's directory.
 *
 * @param login the environment of a user's commands, or empty to run them as the administrator
 */
record ChaosCommands(Cluster cluster, Map<String, String> login) {
    /** All users have this password. */
    private static final String WITH_PASSWORD = "exec \"$@\" <<<'password of the chaos run'";

    Shell.Result run(List<String> arguments) {
        return Shell.run(Path.of("/"), environment(), command(arguments), ChaosCluster.STEP_TIMEOUT)
                .named("keelfs " + String.join(" ", arguments));
    }

    /**
     * Runs a command that must succeed, and returns its output. The arguments are separated by
     * spaces.
     */
    String require(String words) {
        return run(List.of(words.split(" "))).orThrow().strip();
    }

    /** Starts a command that runs until a signal. Its output goes to the cluster's logs. */
    Process start(String name, List<String> arguments) throws IOException {
        var builder = new ProcessBuilder(command(arguments)).redirectErrorStream(true);
        builder.redirectOutput(cluster.directory().resolve("log").resolve(name + ".log").toFile());
        builder.environment().putAll(environment());
        return builder.start();
    }

    private List<String> command(List<String> arguments) {
        // Use a new session, because Linux divides CPU time between sessions (sched(7), autogroup)
        // and a JVM would starve in the one that all workloads share. Also, Ctrl-C must not reach
        // a mount before its workloads have stopped.
        var command = new ArrayList<>(List.of("setsid", "bash", "-c", WITH_PASSWORD, "keelfs"));
        command.add(System.getProperty("keelfs.root") + "/scripts/keelfs");
        command.addAll(arguments);
        if (login.isEmpty()) {
            command.addAll(List.of("--dir", cluster.directory().toString()));
        }
        return command;
    }

    private Map<String, String> environment() {
        var environment = new TreeMap<>(cluster.environment());
        environment.putAll(login);
        environment.merge(
                "KEELFS_JVM_FLAGS",
                " -Djava.io.tmpdir=" + cluster.directory().getParent(),
                String::concat);
        return environment;
    }
}
