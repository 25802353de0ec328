package org.keelfs.it.chaos;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Semaphore;
import java.util.stream.Stream;
import org.keelfs.base.Plural;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.Shell;

/**
 * One run, from the start of its cluster to the clean-up. The main thread does all steps. After a
 * signal, the shutdown hook interrupts the main thread and waits for the clean-up.
 */
final class ChaosRun {
    /** One bug may log the same error thousands of times. */
    private static final int LOGGED_ERRORS_MAX = 20;

    private final Chaos options;
    private final Path directory;
    private final FilesWorkload files;
    private final PackWorkload packer = new PackWorkload();
    private final SnapshotWorkload snapshots;
    private final List<ChaosWorkload> workloads;
    private final ChaosWorkers workers = new ChaosWorkers();
    private final Thread main = Thread.currentThread();
    private final Semaphore cleanedUp = new Semaphore(0);

    @GuardedBy("this")
    private boolean cleaningUp;

    private volatile boolean signalled;

    ChaosRun(Chaos options) throws IOException {
        this.options = options;
        // The processes of the cluster are found by the real paths of their configuration files.
        this.directory = Files.createTempDirectory("keelfs-chaos.").toRealPath();
        this.files = new FilesWorkload(directory);
        this.snapshots = new SnapshotWorkload(directory);
        this.workloads =
                List.of(
                        files,
                        new FioWorkload(),
                        new GitWorkload(),
                        new SqliteWorkload(),
                        new LogWorkload(),
                        packer,
                        snapshots);
    }

    /** Returns whether nothing was lost and no call failed. */
    boolean run() {
        Cluster cluster =
                ChaosCluster.builder(options.metadata)
                        .beforeExit(this::onSignal)
                        .prepare(directory.resolve("run"));
        var steps = new ChaosCluster(cluster, workers);
        var failures = new ArrayList<String>();
        String summary = "";
        try {
            startWorkloads(cluster);
            int faults = injectFaults(steps);
            check(cluster, steps);
            summary = summary(faults, steps.failovers());
        } catch (IOException | InterruptedException | RuntimeException | Error e) {
            failures.add(steps.timed("FAILED: " + describe(e)));
        }
        try {
            try {
                stop(cluster);
            } catch (InterruptedException | RuntimeException | AssertionError e) {
                failures.add(steps.timed("FAILED: " + describe(e)));
            }
            report(summary, failures);
        } finally {
            cleanedUp.release();
        }
        return failures.isEmpty();
    }

    private void startWorkloads(Cluster cluster) throws IOException {
        cluster.up();
        for (ChaosWorkload workload : workloads) {
            var worker = new ChaosWorker(cluster, workload, 1, options.seed);
            worker.call("mkdir", "-p", worker.path(""));
            workload.prepare(worker);
        }
        for (int mount = 1; mount <= ChaosCluster.MOUNTS; mount++) {
            for (ChaosWorkload workload : workloads) {
                workers.start(workload, new ChaosWorker(cluster, workload, mount, options.seed));
            }
        }
    }

    /** Each fault comes once in a round, in another order each time. Returns their number. */
    private int injectFaults(ChaosCluster steps) throws IOException {
        var random = new Random(options.seed);
        var round = new ArrayList<>(options.named.isEmpty() ? options.faults() : options.named);
        var nodes = new ArrayList<>(ChaosCluster.NODES);
        long endNs = System.nanoTime() + Duration.ofMinutes(options.minutes).toNanos();
        int count = 0;
        while (count < options.named.size() || System.nanoTime() - endNs < 0) {
            if (count % round.size() == 0) {
                Collections.shuffle(round, random);
            }
            Collections.shuffle(nodes, random);
            var choice = new ChaosFault.Choice(nodes.get(0), nodes.get(1), random);
            round.get(count++ % round.size()).inject(steps, choice);
            steps.awaitHealed();
        }
        return count;
    }

    private void check(Cluster cluster, ChaosCluster steps)
            throws IOException, InterruptedException {
        workers.stop();
        steps.awaitHealed();
        steps.checkWithFsck();
        steps.note("all files are checked through a fresh mount");
        int fresh = ChaosCluster.MOUNTS + 1;
        var more = List.of("--dir", cluster.directory().toString(), "--mounts", "" + fresh);
        cluster.script("up", more, ChaosCluster.STEP_TIMEOUT).named("scripts/up").orThrow();
        for (ChaosWorkload workload : workloads) {
            var worker = new ChaosWorker(cluster, workload, fresh, options.seed);
            workload.check(worker, workers.rounds(workload));
        }
        // The snapshots are deleted now.
        steps.checkWithFsck();
        if (options.metadata > 1) {
            cluster.servers().assertEqualTables();
        }
        checkLogs(cluster.directory().resolve("log"));
    }

    private static void checkLogs(Path logs) throws IOException {
        var errors = new ArrayList<String>();
        try (Stream<Path> all = Files.list(logs)) {
            for (Path log : all.sorted().toList()) {
                String name = log.getFileName().toString();
                if (name.contains(".crash-")) {
                    errors.addFirst(name + ": a JVM has crashed");
                }
                try (Stream<String> lines = Files.lines(log, StandardCharsets.ISO_8859_1)) {
                    lines.filter(
                                    line ->
                                            line.contains(" ERROR ")
                                                    || line.contains("AssertionError"))
                            .limit(LOGGED_ERRORS_MAX)
                            .forEach(line -> errors.add(name + ": " + line));
                }
            }
        }
        if (!errors.isEmpty()) {
            throw new AssertionError(
                    "a process of the cluster has reported an error:\n"
                            + String.join("\n", errors));
        }
    }

    private String summary(int faults, int failovers) throws IOException {
        var text = new StringBuilder();
        text.append(
                String.format(
                        Locale.ROOT,
                        "Nothing is lost after %d faults: %s, and the longest call took %.1f s.\n",
                        faults,
                        files.figures(),
                        workers.longestCall().toMillis() / 1e3));
        for (ChaosWorkload workload : workloads) {
            if (workload.equals(packer)) {
                text.append(packer.figures());
            } else if (workload.equals(snapshots)) {
                text.append(snapshots.figures());
            } else if (!workload.equals(files)) {
                int rounds = workers.rounds(workload).stream().mapToInt(Integer::intValue).sum();
                text.append("%s has checked itself %d times.\n".formatted(workload.name(), rounds));
            }
        }
        if (options.metadata > 1) {
            text.append(
                    "All metadata servers have equal tables after %s.\n"
                            .formatted(Plural.of(failovers, "failover")));
        }
        return text.toString();
    }

    /** Checks explain their failures. Any other exception needs its type and its origin. */
    private static String describe(Throwable failure) {
        return failure instanceof AssertionError
                ? String.valueOf(failure.getMessage()).strip()
                : failure + " at " + Stream.of(failure.getStackTrace()).limit(5).toList();
    }

    // ---- the end ----

    private void onSignal() {
        signalled = true;
        synchronized (this) {
            if (!cleaningUp) {
                main.interrupt();
            }
        }
        cleanedUp.acquireUninterruptibly();
    }

    private void stop(Cluster cluster) throws InterruptedException {
        synchronized (this) {
            cleaningUp = true;
            boolean _ = Thread.interrupted();
        }
        try (cluster) {
            workers.abort();
            // A paused server would hold up the mounts, which stop first.
            if (Files.isDirectory(cluster.directory().resolve("conf"))) {
                cluster.parts().stream()
                        .filter(part -> cluster.pid(part).isPresent())
                        .forEach(part -> resume(cluster, part));
            }
        }
    }

    private static void resume(Cluster cluster, String part) {
        try {
            cluster.resume(part);
        } catch (AssertionError _) {
            // The process has ended meanwhile.
        }
    }

    /** Prints the result, and removes the directory unless the user wants to keep it. */
    private void report(String summary, List<String> failures) {
        if (signalled) {
            // Ctrl-C has also ended the commands of the workloads. That is no failure of Keelfs.
            System.err.println("chaos: interrupted");
        } else if (failures.isEmpty()) {
            System.out.print(summary);
        } else {
            failures.forEach(System.err::println);
            System.err.println(
                    "chaos: repeat the faults with: " + options.commandLine() + " --keep");
        }
        if (options.keep && (signalled || !failures.isEmpty())) {
            System.err.println("chaos: logs and stores are in " + directory);
        } else {
            remove(directory);
        }
    }

    /** Removes a tree, but nothing inside of a mount that is left in it. */
    static void remove(Path tree) {
        var command = List.of("rm", "-rf", "--one-file-system", "--", tree.toString());
        Shell.run(Path.of("/"), Map.of(), command, ChaosCluster.STEP_TIMEOUT).orThrow();
    }
}
