package org.keelfs.it.scale;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.keelfs.base.Invariant;
import org.keelfs.base.Plural;
import org.keelfs.base.Poll;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.scale.LightHosts.LightCount;
import org.keelfs.model.ReplicaSet;

/**
 * Measures a {@link LargeCluster}, for scripts/scale: {@code ScaleRun DIR NODES SESSIONS CHUNKS
 * SERVERS KEEP-SECONDS PLACEMENT}.
 */
public final class ScaleRun {
    private static final Duration PHASE = Duration.ofSeconds(20);
    private static final long STAT_INTERVAL_MS = 50;

    /**
     * Each stat uses its own file and directory, so that the mount cannot have the result cached.
     */
    private static final int STATS_MAX = 5_000;

    private static final int DELETED_CHUNKS = 100_000;
    private static final int LEASES = 1_000_000;
    private static final int LEASED_FILES = 20_000;
    private static final int REPLACED_NODES = 20;

    private final LargeCluster large;
    private final Cluster cluster;
    private final LightHosts hosts;
    private final AtomicInteger stats = new AtomicInteger();

    private ScaleRun(LargeCluster large) {
        this.large = large;
        this.cluster = large.cluster;
        this.hosts = large.hosts;
    }

    public static void main(String[] args) throws IOException {
        int nodes = Integer.parseInt(args[1]);
        int sessions = Integer.parseInt(args[2]);
        int chunks = Integer.parseInt(args[3]);
        int servers = Integer.parseInt(args[4]);
        System.err.println("computing the placement");
        var model = new PlacementModel(nodes, 1);
        // The time grows with the square of the nodes.
        List<ReplicaSet> placed = model.write(Math.clamp(80.0 / nodes, 0.15, 0.65));
        System.out.println("new cluster: " + model);
        model.replace(REPLACED_NODES);
        System.out.println(
                "after %d nodes were lost and replaced in turn: %s"
                        .formatted(REPLACED_NODES, model));
        if (sessions == 0) {
            return;
        }
        System.err.println("starting the cluster in " + args[0]);
        try (Cluster cluster = Cluster.builder().nodes(1).replicas(1).prepare(Path.of(args[0]))) {
            cluster.environment().remove("KEELFS_JVM_FLAGS");
            cluster.up();
            try (var large = new LargeCluster(cluster, nodes)) {
                System.err.println("creating files");
                large.addFiles(LEASED_FILES);
                for (int i = 0; i < STATS_MAX; i++) {
                    Files.createFile(
                            Files.createDirectories(cluster.mount().resolve("cold/" + i))
                                    .resolve("f"));
                }
                System.err.println("writing the rows of " + Plural.of(chunks, "chunk"));
                int deleted = Math.min(DELETED_CHUNKS, chunks / 10);
                long last = large.addChunks(chunks, deleted, placed, servers);
                large.addSessions(sessions);
                new ScaleRun(large).measure(deleted, last, servers > 1);
                System.out.print(cluster.admin("status").output());
                if (!args[5].equals("0")) {
                    System.err.printf(
                            "the cluster stays for %s s: scripts/keelfs status --dir %s%n",
                            args[5], cluster.directory());
                }
                Poll.pause(Duration.ofSeconds(Long.parseLong(args[5])));
            }
        }
    }

    private void measure(int deleted, long lastChunk, boolean failsOver) {
        System.out.printf(
                "%-12s %5s %10s %8s   %s%n",
                "phase", "s", "server CPU", "MiB", "stat p50, p99, max in ms; work");
        phase("warm-up", true, () -> rate(LightCount.COMPARED, "replicas compared", PHASE));
        phase(
                "idle",
                false,
                () -> {
                    return rate(LightCount.MOVED, "chunks moved", PHASE)
                            + ", "
                            + Plural.of(hosts.connections(), "connection");
                });
        phase(
                "leases",
                true,
                () -> {
                    large.takeLeases(LEASES);
                    Poll.pause(Duration.ofSeconds(1));
                    return Plural.of(cluster.servers().status().getLeases(), "lease")
                            + ", "
                            + Plural.of(hosts.count(LightCount.RECALLED), "recall");
                });
        large.nodes.forEach(node -> node.setReporting(true));
        phase("reports", true, () -> rate(LightCount.REPORTED, "replicas reported", PHASE));
        large.nodes.forEach(node -> node.setReporting(false));
        phase(
                "deletion",
                true,
                () -> {
                    cluster.shell("rm large; sync .", LargeCluster.TIMEOUT).orThrow();
                    Cluster.await(
                            LargeCluster.TIMEOUT,
                            "the deletion",
                            () -> hosts.count(LightCount.DROPPED) >= 3L * deleted);
                    return Plural.of(deleted, "chunk");
                });
        if (failsOver) {
            System.out.printf(
                    Locale.ROOT,
                    "failover: first mkdir after %.1f s, %,d leases reclaimed%n",
                    large.failOver().toMillis() / 1e3,
                    hosts.count(LightCount.RECLAIMED));
        }
        large.loseNode();
        phase("healing", true, () -> rate(LightCount.MOVED, "chunks moved", PHASE.multipliedBy(3)));
        hosts.copyMs = 2 * PHASE.toMillis(); // So the next phase runs alone.
        large.sessions.getFirst().reportMissed(large.nodes, 0);
        phase(
                "comparison",
                true,
                () ->
                        rate(LightCount.COMPARED, "replicas compared", PHASE)
                                + ", "
                                + missedWrite(lastChunk));
        hosts.copyMs = 1_000;
        System.out.println("sessions lost: " + hosts.count(LightCount.SESSIONS_LOST));
    }

    private String missedWrite(long chunk) {
        var compared = hosts.watched.computeIfAbsent(chunk, _ -> new CompletableFuture<>());
        long beganNs = System.nanoTime();
        large.sessions.getFirst().reportMissed(large.nodes.subList(0, 1), chunk);
        Cluster.await(LargeCluster.TIMEOUT, "the comparison of a missed write", compared::isDone);
        return String.format(
                Locale.ROOT, "a missed write after %.1f s", (compared.join() - beganNs) / 1e9);
    }

    private String rate(LightCount what, String words, Duration time) {
        long before = hosts.count(what);
        Poll.pause(time);
        return String.format(
                Locale.ROOT,
                "%,d %s a second",
                (hosts.count(what) - before) / time.toSeconds(),
                words);
    }

    static long cpuNs(Cluster cluster, String part) {
        return ProcessHandle.of(cluster.pid(part).orElseThrow())
                .orElseThrow()
                .info()
                .totalCpuDuration()
                .orElseThrow()
                .toNanos();
    }

    /**
     * Runs and measures one phase. The stat calls start at fixed times, because sequential calls
     * would record a long stall only once.
     */
    private void phase(String name, boolean withStats, Supplier<String> work) {
        String server = cluster.servers().leader();
        long cpuNs = cpuNs(cluster, server);
        long beganNs = System.nanoTime();
        Queue<CompletableFuture<Double>> times = new ConcurrentLinkedQueue<>();
        String done;
        try (var programs = Executors.newCachedThreadPool();
                var timer = Executors.newSingleThreadScheduledExecutor()) {
            var _ =
                    timer.scheduleAtFixedRate(
                            () -> {
                                if (withStats && stats.get() < STATS_MAX) {
                                    Path file =
                                            cluster.mount()
                                                    .resolve(
                                                            "cold/%d/f"
                                                                    .formatted(
                                                                            stats
                                                                                    .getAndIncrement()));
                                    times.add(
                                            CompletableFuture.supplyAsync(
                                                    () -> statMs(file), programs));
                                }
                            },
                            0,
                            STAT_INTERVAL_MS,
                            TimeUnit.MILLISECONDS);
            done = work.get();
        }
        double tookNs = (double) (System.nanoTime() - beganNs);
        double[] ms = times.stream().mapToDouble(CompletableFuture::join).sorted().toArray();
        String latency =
                ms.length == 0
                        ? ""
                        : String.format(
                                Locale.ROOT,
                                "%.1f, %.0f, %.0f; ",
                                ms[ms.length / 2],
                                ms[ms.length * 99 / 100],
                                ms[ms.length - 1]);
        System.out.printf(
                Locale.ROOT,
                "%-12s %5.0f %8.1f %% %8d   %s%s%n",
                name,
                tookNs / 1e9,
                100 * (cpuNs(cluster, server) - cpuNs) / tookNs,
                cluster.residentMib(server),
                latency,
                done);
    }

    private static double statMs(Path file) {
        long beganNs = System.nanoTime();
        Invariant.check(Files.isRegularFile(file), "stat has failed");
        return (System.nanoTime() - beganNs) / 1e6;
    }
}
