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
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Plural;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.SlowDisks;

/**
 * One chaos run: starts a cluster and the workloads, injects faults, verifies the data and cleans
 * up. The main thread performs all steps. After a signal, the shutdown hook interrupts the main
 * thread and waits for the clean-up.
 */
final class ChaosRun {
    /** One bug may log the same error thousands of times. */
    private static final int LOGGED_ERRORS_MAX = 20;

    private final Chaos options;
    private final Path directory;
    private final Cluster cluster;
    private final ChaosCluster steps;

    /** Null without {@code --all}. */
    private final @Nullable AllFeatures features;

    private final List<ChaosJob> jobs = new ArrayList<>();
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
        this.cluster =
                ChaosCluster.builder(options.metadata, options.slowdown())
                        .beforeExit(this::onSignal)
                        .prepare(directory.resolve("run"));
        this.steps = new ChaosCluster(cluster, workers);
        this.features = options.all ? new AllFeatures(cluster, steps) : null;
    }

    /** Returns whether nothing was lost and no call failed. */
    boolean run() {
        var failures = new ArrayList<String>();
        String summary = "";
        try {
            startWorkloads();
            int faults = injectFaults();
            String checked = check();
            summary = summary(faults) + checked;
        } catch (IOException | InterruptedException | RuntimeException | Error e) {
            failures.add(steps.timed("FAILED: " + describe(e)));
        }
        try {
            try {
                stop(options.keep && !failures.isEmpty());
            } catch (InterruptedException | RuntimeException | AssertionError e) {
                failures.add(steps.timed("FAILED: " + describe(e)));
            }
            report(summary, failures);
        } finally {
            cleanedUp.release();
        }
        return failures.isEmpty();
    }

    private void startWorkloads() throws IOException {
        Stream.of(
                        new FilesWorkload(directory),
                        new FioWorkload(),
                        new AgedImageWorkload(),
                        new GitWorkload(),
                        new SqliteWorkload(),
                        new LogWorkload(),
                        new PackWorkload(Duration.ofSeconds(8)),
                        new SnapshotWorkload(directory),
                        new BackupWorkload(cluster, directory))
                .forEach(workload -> jobs.add(new ChaosJob(workload, ChaosVolume.main(cluster))));
        new SlowDisks(cluster).install();
        if (features == null) {
            cluster.up();
        } else {
            jobs.addAll(features.start(directory));
        }
        for (ChaosJob job : jobs) {
            var worker = new ChaosWorker(cluster, job, 1, options.seed, steps::note);
            worker.call("mkdir", "-p", worker.path(""));
            job.workload().prepare(worker);
        }
        for (int mount = 1; mount <= ChaosCluster.MOUNTS; mount++) {
            for (ChaosJob job : jobs) {
                Duration pause = job.workload().pause().multipliedBy(options.slowdown());
                workers.start(
                        job,
                        new ChaosWorker(cluster, job, mount, options.seed, steps::note),
                        pause);
            }
        }
    }

    /**
     * Injects faults in rounds, each of which has every fault once, in a new order. Returns the
     * number of faults injected.
     */
    private int injectFaults() throws IOException {
        var random = new Random(options.seed);
        var round = new ArrayList<>(options.named.isEmpty() ? options.faults() : options.named);
        var nodes = new ArrayList<>(ChaosCluster.NODES);
        long endNs = System.nanoTime() + Duration.ofMinutes(options.minutes).toNanos();
        int count = 0;
        steps.setMayLag(options.all);
        while (count < options.named.size() || System.nanoTime() - endNs < 0) {
            if (count % round.size() == 0) {
                Collections.shuffle(round, random);
            }
            Collections.shuffle(nodes, random);
            var choice = new ChaosFault.Choice(nodes.get(0), nodes.get(1), random);
            round.get(count++ % round.size()).inject(steps, choice);
            steps.awaitHealed();
            if (features != null) {
                features.measureIfDue();
            }
        }
        return count;
    }

    /** Stops the workloads and runs the final checks. Returns lines for the summary. */
    private String check() throws IOException, InterruptedException {
        steps.note("the faults end");
        workers.stop();
        steps.setMayLag(false);
        steps.awaitHealed();
        steps.checkWithFsck();
        steps.note("all files are checked through a fresh mount");
        var more =
                List.of(
                        "--dir",
                        cluster.directory().toString(),
                        "--mounts",
                        "" + ChaosCluster.FRESH_MOUNT);
        cluster.script("up", more, ChaosCluster.STEP_TIMEOUT).named("scripts/up").orThrow();
        if (features != null) {
            features.startFreshMount();
        }
        for (ChaosJob job : jobs) {
            var worker =
                    new ChaosWorker(
                            cluster, job, ChaosCluster.FRESH_MOUNT, options.seed, steps::note);
            job.workload().check(worker, workers.rounds(job));
        }
        // The snapshots of the workload are deleted now.
        steps.checkWithFsck();
        String text = features == null ? "" : features.check();
        if (options.metadata > 1) {
            cluster.servers().assertEqualTables();
            text +=
                    "All metadata servers have equal tables after %s.\n"
                            .formatted(Plural.of(steps.failovers(), "failover"));
        }
        checkLogs(cluster.directory().resolve("log"));
        return text;
    }

    private void checkLogs(Path logs) throws IOException {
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
                                            line.matches("\\S+ ERROR .*")
                                                    || line.contains("AssertionError"))
                            .filter(line -> !steps.explains(name.replace(".log", ""), line))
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

    private String summary(int faults) throws IOException {
        var text =
                new StringBuilder(
                        String.format(
                                Locale.ROOT,
                                "Nothing is lost after %d faults. The longest command took %.1f s.\n",
                                faults,
                                workers.longestCall().toMillis() / 1e3));
        for (ChaosJob job : jobs) {
            int rounds = workers.rounds(job).stream().mapToInt(Integer::intValue).sum();
            text.append("  %s %s\n".formatted(job.name(), job.workload().figures(rounds)));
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

    private void stop(boolean keepStores) throws InterruptedException {
        synchronized (this) {
            cleaningUp = true;
            boolean _ = Thread.interrupted();
        }
        try (cluster;
                features) {
            workers.abort();
            new SlowDisks(cluster).heal();
            // A paused server would hold up the mounts, which stop first.
            if (Files.isDirectory(cluster.directory().resolve("conf"))) {
                cluster.parts().stream()
                        .filter(part -> cluster.pid(part).isPresent())
                        .forEach(this::resume);
            }
            if (features != null && keepStores) {
                features.close();
                var _ = cluster.tryDown();
                new ChaosDisks(cluster).keep();
            }
        }
    }

    private void resume(String part) {
        try {
            cluster.resume(part);
        } catch (AssertionError _) {
            // The process has already exited.
        }
    }

    /** Prints the result, and removes the directory unless the user wants to keep it. */
    private void report(String summary, List<String> failures) {
        if (signalled) {
            // Ctrl-C has also terminated the workloads' commands, so their errors are not Keelfs
            // failures.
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
    private static void remove(Path tree) {
        var command = List.of("rm", "-rf", "--one-file-system", "--", tree.toString());
        Shell.run(Path.of("/"), Map.of(), command, ChaosCluster.STEP_TIMEOUT).orThrow();
    }
}
