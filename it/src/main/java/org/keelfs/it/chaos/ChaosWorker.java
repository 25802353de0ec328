package org.keelfs.it.chaos;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.Consumer;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.Shell;

/**
 * Runs the commands of one workload on one mount. Used by one thread.
 *
 * <p>Only child processes access a mount. If this JVM had a file open there, each new child would
 * close its copy of the descriptor, and the resulting flush could wait for the very server that the
 * child is meant to start.
 */
final class ChaosWorker {
    /** A command that takes longer is listed among the faults, which then show its cause. */
    private static final Duration SLOW = Duration.ofSeconds(15);

    private final Cluster cluster;
    private final Consumer<String> notes;
    private final ChaosJob job;
    private final int mount;
    private final Random random;
    private volatile long longestNs;

    ChaosWorker(Cluster cluster, ChaosJob job, int mount, long seed, Consumer<String> notes) {
        this.notes = notes;
        this.cluster = cluster;
        this.job = job;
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

    /** Returns the path of a file in the workload's directory, through the next mount. */
    String otherPath(String name) {
        return path(mount % ChaosCluster.MOUNTS + 1, name);
    }

    private String path(int number, String name) {
        return job.volume()
                .mount(number)
                .resolve(job.workload().directory())
                .resolve(name)
                .toString();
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
        if (tookNs > SLOW.toNanos()) {
            notes.accept(
                    "(%s: %s took %d s)"
                            .formatted(this, command[0], Duration.ofNanos(tookNs).toSeconds()));
        }
        return result.named(String.join(" ", command));
    }

    /** Runs {@code keelfs} as the owner of the volume, or as the administrator. */
    Shell.Result keelfs(List<String> arguments) {
        return new ChaosCommands(cluster, job.volume().login()).run(arguments);
    }

    /** The name of the volume. */
    String volume() {
        return job.volume().name();
    }

    /** Returns the duration of the slowest command so far. May be called from any thread. */
    Duration longestCall() {
        return Duration.ofNanos(longestNs);
    }

    /** An error that names the workload and the mount. */
    AssertionError failure(String problem) {
        return new AssertionError(this + ": " + problem);
    }

    @Override
    public String toString() {
        return job.name() + " on mount" + mount;
    }
}
