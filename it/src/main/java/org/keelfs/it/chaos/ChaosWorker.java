package org.keelfs.it.chaos;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.Shell;

/**
 * The access of one workload to one mount. Used by one thread.
 *
 * <p>Only child processes touch a mount. If this JVM had a file open there, each new child would
 * close its copy of the descriptor. That flush may wait for the server that the child is to start.
 */
final class ChaosWorker {
    private final Cluster cluster;
    private final ChaosWorkload workload;
    private final int mount;
    private final Random random;
    private volatile long longestNs;

    ChaosWorker(Cluster cluster, ChaosWorkload workload, int mount, long seed) {
        this.cluster = cluster;
        this.workload = workload;
        this.mount = mount;
        this.random = new Random(seed + mount);
    }

    /** The number of the mount, counted from 1. */
    int mount() {
        return mount;
    }

    Random random() {
        return random;
    }

    /** A file in the workload's directory, through this mount. */
    String path(String name) {
        return path(mount, name);
    }

    /** The same file through the next mount. */
    String otherPath(String name) {
        return path(mount % ChaosCluster.MOUNTS + 1, name);
    }

    private String path(int number, String name) {
        return cluster.mount(number).resolve(workload.directory()).resolve(name).toString();
    }

    /** Runs a command that must succeed, and returns its output. */
    String call(String... command) {
        Shell.Result result = tryCall(command);
        if (result.exitCode() != 0) {
            throw failure(result.toString());
        }
        return result.output();
    }

    /** Runs a command that must succeed and print exactly this. */
    void expect(String expected, String... command) {
        Shell.Result result = tryCall(command);
        if (result.exitCode() != 0 || !expected.equals(result.output() + result.errors())) {
            throw failure(result + "but it should print:\n" + expected);
        }
    }

    Shell.Result tryCall(String... command) {
        long beganNs = System.nanoTime();
        Shell.Result result =
                Shell.run(Path.of("/"), Map.of(), List.of(command), ChaosCluster.STEP_TIMEOUT);
        long tookNs = System.nanoTime() - beganNs;
        if (tookNs > longestNs) {
            longestNs = tookNs;
        }
        return result.named(String.join(" ", command));
    }

    /**
     * Runs {@code keelfs} on this cluster. A killed command leaves its temporary files in the run's
     * directory.
     */
    Shell.Result keelfs(List<String> arguments) {
        var command =
                new ArrayList<>(List.of(System.getProperty("keelfs.root") + "/scripts/keelfs"));
        command.addAll(arguments);
        command.addAll(List.of("--dir", cluster.directory().toString()));
        var environment = new TreeMap<>(cluster.environment());
        environment.merge(
                "KEELFS_JVM_FLAGS",
                " -Djava.io.tmpdir=" + cluster.directory().getParent(),
                String::concat);
        return Shell.run(Path.of("/"), environment, command, ChaosCluster.STEP_TIMEOUT)
                .named("keelfs " + String.join(" ", arguments));
    }

    /** The time of the slowest command so far. Any thread may ask. */
    Duration longestCall() {
        return Duration.ofNanos(longestNs);
    }

    /** An error that names the workload and the mount. */
    AssertionError failure(String problem) {
        return new AssertionError(this + ": " + problem);
    }

    @Override
    public String toString() {
        return workload.name() + " on mount" + mount;
    }
}
