package org.keelfs.it.bench;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicLong;
import org.awaitility.Awaitility;
import org.keelfs.cli.session.AdminConfig;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.mount.ClientStack;
import org.keelfs.client.mount.MountConfig;
import org.keelfs.config.ConfigFile;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.model.Caller;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.report.ClusterReport;

/**
 * Measures the healing of small chunks on a dedicated cluster, for {@code scripts/bench --healing}:
 * {@code HealingBench DIR FILES}. Each file has one sector. One of five nodes is lost, and then a
 * second one while a workload runs. Prints a table.
 */
public final class HealingBench {
    private static final Call ROOT = new Call(Caller.ROOT, 1, 0, true);
    private static final Duration TIMEOUT = Duration.ofMinutes(30);

    /** More frequent calls would take CPU time from the work that is measured. */
    private static final Duration POLL = Duration.ofMillis(200);

    private static final int O_WRONLY = 1;
    private static final int NODES = 5;
    private static final int PER_DIRECTORY = 1_000;

    private static final int WARM_UP_FSYNCS = 500;

    private final Cluster cluster;
    private final AdminConnection admin;

    private HealingBench(Cluster cluster, AdminConnection admin) {
        this.cluster = cluster;
        this.admin = admin;
    }

    public static void main(String[] args) throws IOException {
        Path work = Path.of(args[0]);
        try (Cluster cluster =
                BenchCluster.start(
                        Cluster.builder()
                                .nodes(NODES)
                                .setting("heartbeat", "500ms")
                                .setting("heal-after", "4s"),
                        work)) {
            try (var admin =
                    new AdminConnection(
                            ConfigFile.load(cluster.config("admin"), AdminConfig.class))) {
                new HealingBench(cluster, admin).run(Integer.parseInt(args[1]));
            }
        }
    }

    private void run(int files) throws IOException {
        cluster.admin("heal", "pause").orThrow();
        fill(files);
        System.out.printf(
                Locale.ROOT,
                "| %,d chunks of one sector | moved | s | chunks/s | CPU time of the servers, ms a chunk |%n| --- | --- | --- | --- | --- |%n",
                files);
        lose("node" + NODES);
        measure("one of five nodes is lost");
        cluster.admin("heal", "pause").orThrow();
        try (var program = new BusyMount(cluster.mount().resolve("busy"))) {
            program.awaitFsyncs(WARM_UP_FSYNCS);
            lose("node" + (NODES - 1));
            double _ = program.takeLongestMs();
            program.awaitFsyncs(WARM_UP_FSYNCS);
            double beforeMs = program.takeLongestMs();
            measure("one more is lost beside a program");
            System.out.printf(
                    Locale.ROOT,
                    "%nThe longest write and fsync of the program took %.0f ms before, and %.0f ms meanwhile.%n",
                    beforeMs,
                    program.takeLongestMs());
        }
    }

    private void lose(String name) {
        cluster.kill9(name);
        await(
                () ->
                        status().nodes().stream()
                                .anyMatch(
                                        node ->
                                                node.name().equals(name)
                                                        && node.state().equals("healing-away")));
    }

    /** Makes the files with a client in this JVM, which spares the calls through the kernel. */
    private void fill(int files) throws IOException {
        var settings =
                Map.of(
                        "KEELFS_STATE_DIR",
                        cluster.directory().resolveSibling("filler").toString(),
                        "KEELFS_METRICS_PORT",
                        "0");
        try (ClientStack client =
                ClientStack.open(
                        ConfigFile.load(cluster.config("mount1"), MountConfig.class, settings),
                        "filler")) {
            FileSystem fs = client.fileSystem();
            for (int first = 0; first < files; first += PER_DIRECTORY) {
                InodeId directory =
                        fs.makeDirectory(ROOT, InodeId.ROOT, Name.of("d" + first), 0755)
                                .attributes()
                                .inode();
                for (int n = first; n < Math.min(files, first + PER_DIRECTORY); n++) {
                    var file =
                            fs.create(
                                    ROOT,
                                    directory,
                                    Name.of("f" + n),
                                    FileType.REGULAR.modeBits() | 0644,
                                    O_WRONLY);
                    InodeId inode = file.entry().attributes().inode();
                    long handle = file.opened().handle();
                    var _ =
                            fs.write(
                                    ROOT,
                                    inode,
                                    handle,
                                    0,
                                    ByteBuffer.allocate(BusyMount.SECTOR).putInt(0, ~n),
                                    0,
                                    false,
                                    false);
                    fs.release(ROOT, inode, handle, 0, false);
                }
            }
            if (!client.flush().isEmpty()) {
                throw new IOException("the files were not saved");
            }
        }
    }

    /**
     * Times the healing from the first chunk move to the last, because the status reports
     * completion some seconds late.
     */
    private void measure(String name) {
        cluster.admin("heal", "resume").orThrow();
        await(() -> status().healing().seconds() > 0);
        var samples = new ArrayList<>(List.of(sample(status().healing().chunksMoved())));
        var counter = new AtomicLong(samples.getFirst().moved);
        await(
                () -> {
                    ClusterReport now = status();
                    long count = now.healing().chunksMoved();
                    long before = counter.getAndSet(count);
                    if (count != before) {
                        // The server counts from 0 again after an interruption.
                        samples.add(
                                sample(
                                        samples.getLast().moved
                                                + (count > before ? count - before : count)));
                    }
                    return now.missing().isEmpty() && now.healing().seconds() == 0;
                });
        long moved = samples.getLast().moved - samples.getFirst().moved;
        double seconds = (samples.getLast().atNs - samples.getFirst().atNs) / 1e9;
        double cpuMs = (double) (samples.getLast().cpuMs - samples.getFirst().cpuMs);
        System.out.printf(
                Locale.ROOT,
                "| %s | %,d | %.1f | %,.0f | %.2f |%n",
                name,
                moved,
                seconds,
                moved / seconds,
                cpuMs / moved);
    }

    private record HealingSample(long moved, long atNs, long cpuMs) {}

    private HealingSample sample(long moved) {
        return new HealingSample(moved, System.nanoTime(), serverCpuMs());
    }

    private static void await(Callable<Boolean> condition) {
        Awaitility.await().pollInSameThread().pollInterval(POLL).timeout(TIMEOUT).until(condition);
    }

    private ClusterReport status() {
        try {
            return ClusterReport.of(admin.status());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(e);
        }
    }

    private long serverCpuMs() {
        return cluster.parts().stream()
                .filter(part -> !part.startsWith("mount"))
                .flatMap(part -> cluster.pid(part).stream().boxed())
                .flatMap(
                        pid ->
                                ProcessHandle.of(pid)
                                        .flatMap(process -> process.info().totalCpuDuration())
                                        .stream())
                .mapToLong(Duration::toMillis)
                .sum();
    }
}
