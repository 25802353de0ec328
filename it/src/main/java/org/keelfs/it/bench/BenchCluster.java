package org.keelfs.it.bench;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionTimeoutException;
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.cli.session.AdminConfig;
import org.keelfs.cli.session.AdminConnection;
import org.keelfs.config.ConfigFile;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.Shell;
import org.keelfs.report.ClusterReport;

/**
 * Runs the cluster of {@link PackBench} and times operations on it. Each operation has a timeout,
 * and throws if it fails.
 */
final class BenchCluster implements AutoCloseable {
    /**
     * One node for each fragment of the 4+2 code, so that losing a node costs each erasure-coded
     * chunk (pack) one fragment.
     */
    private static final int NODES = 6;

    /** More frequent calls would take CPU time from the work that is measured. */
    private static final Duration POLL = Duration.ofMillis(100);

    private static final int MIB = 1 << 20;
    private static final String JVM_FLAGS = "KEELFS_JVM_FLAGS";

    /** The unit of the times in proc(5). */
    private static final double TICKS_PER_SECOND = 100;

    /**
     * The cost of a command.
     *
     * @param seconds from the start of its process to the end
     * @param serverCpuSeconds of the storage nodes and the metadata server meanwhile
     */
    record Cost(double seconds, double commandCpuSeconds, double serverCpuSeconds) {}

    /** The duration of the healing after a node loss, and the bytes that it stored. */
    record Healing(double seconds, long storedBytes) {}

    private final Path work;
    private final Duration timeout;
    private final Cluster cluster;
    private final AdminConnection admin;

    /** Buffers the data of a read, so that it can be hashed after the measurement. */
    private final List<ByteBuffer> memory;

    BenchCluster(Path work, int sizeMib) throws IOException {
        this.work = work;
        this.timeout = Duration.ofSeconds(120 + sizeMib / 4);
        this.memory = Stream.generate(() -> ByteBuffer.allocateDirect(MIB)).limit(sizeMib).toList();
        this.cluster =
                start(
                        Cluster.builder()
                                .nodes(NODES)
                                .setting("heartbeat", "500ms")
                                .setting("heal-after", "4s"),
                        work);
        this.admin =
                new AdminConnection(ConfigFile.load(cluster.config("admin"), AdminConfig.class));
        keelfs("heal pause");
    }

    /**
     * Starts a cluster whose JVMs run as those of a user: without assertions, and with all
     * compilers.
     */
    static Cluster start(Cluster.Builder builder, Path work) {
        Cluster cluster = builder.prepare(work.resolve("cluster"));
        cluster.environment().put(JVM_FLAGS, usualFlags(work));
        // After a failure, scripts/bench stops the processes.
        cluster.up();
        return cluster;
    }

    private static String usualFlags(Path work) {
        return "-Djava.io.tmpdir=" + work.resolve("tmp");
    }

    /** Runs {@code scripts/keelfs}. Spaces separate the arguments. */
    Cost keelfs(String arguments) throws IOException {
        var all = new ArrayList<>(List.of(arguments.strip().split(" +", -1)));
        all.addAll(List.of("--dir", cluster.directory().toString()));
        double commandCpu = childrenCpuSeconds();
        double serverCpu = serverCpuSeconds();
        long beganNs = System.nanoTime();
        Shell.Result result = cluster.script("keelfs", all, timeout);
        double seconds = secondsSince(beganNs);
        result.named("keelfs " + arguments).orThrow();
        return new Cost(seconds, childrenCpuSeconds() - commandCpu, serverCpuSeconds() - serverCpu);
    }

    /** Runs {@code keelfs get} into a local file, and verifies that file. */
    Cost get(String arguments, BenchFile source) throws IOException {
        Path copy = work.resolve("copy");
        Cost cost = keelfs("get " + arguments + " " + copy);
        source.verify(copy);
        Files.delete(copy);
        return cost;
    }

    /** Runs one command. */
    interface Action {
        Cost run() throws IOException;
    }

    FlameGraph profile(Action command) throws IOException {
        Path recording = work.resolve("profile.jfr");
        cluster.environment()
                .put(JVM_FLAGS, usualFlags(work) + " " + FlameGraph.jvmFlags(recording));
        command.run();
        cluster.environment().put(JVM_FLAGS, usualFlags(work));
        FlameGraph graph = FlameGraph.read(recording);
        Files.delete(recording);
        return graph;
    }

    /** Runs bash in the mount. */
    void shell(String script) {
        cluster.shell(script, timeout).orThrow();
    }

    /**
     * Reads a file through the mount, and returns the seconds. Throws if the bytes came from a
     * cache, or are wrong.
     */
    double readCold(String name, BenchFile source) throws IOException {
        var read = new FutureTask<>(() -> read(cluster.mount().resolve(name)));
        long receivedBytes = loopbackBytes();
        var _ = Thread.ofPlatform().daemon().start(read);
        double seconds;
        try {
            seconds = read.get(timeout.toSeconds(), TimeUnit.SECONDS);
        } catch (ExecutionException | InterruptedException | TimeoutException e) {
            throw new IOException("could not read " + name + " through the mount", e);
        }
        if (loopbackBytes() - receivedBytes < (long) memory.size() * MIB) {
            throw new IOException(name + " came from a cache, not from the nodes");
        }
        source.verify(memory);
        return seconds;
    }

    private double read(Path file) throws IOException {
        long beganNs = System.nanoTime();
        try (var in = FileChannel.open(file)) {
            for (ByteBuffer piece : memory) {
                var _ = readAll(in, piece);
            }
        }
        return secondsSince(beganNs);
    }

    /** Fills the whole buffer, and returns it for reading. */
    static ByteBuffer readAll(FileChannel in, ByteBuffer piece) throws IOException {
        piece.clear();
        while (piece.hasRemaining()) {
            if (in.read(piece) < 0) {
                throw new IOException("the file is too short");
            }
        }
        return piece.flip();
    }

    private static long loopbackBytes() throws IOException {
        return Long.parseLong(
                Files.readString(Path.of("/sys/class/net/lo/statistics/rx_bytes")).strip());
    }

    /** The space that all storage nodes take on their disks, with their indexes. */
    long diskBytes() {
        return diskBytes("node*");
    }

    private long diskBytes(String nodes) {
        // A file of RocksDB may vanish while du(1) runs.
        String script =
                "sum() { du -scB1 data/%s | tail -n 1 | cut -f 1; }; bytes=$(sum) || bytes=$(sum); echo $bytes"
                        .formatted(nodes);
        return Long.parseLong(
                Shell.bash(cluster.directory(), Map.of(), script, timeout).orThrow().strip());
    }

    /** Heals any replica that a large write has left out, and waits until that is done. */
    void awaitReplicated() throws IOException {
        if (!status().replicated()) {
            keelfs("heal resume");
            await("all replicas", ClusterReport::replicated);
            keelfs("heal pause");
        }
    }

    /** Waits until the nodes have dropped all chunks of removed files and volumes. */
    void awaitDeleted() {
        await(
                "deleted chunks to go",
                status ->
                        status.deletedChunksWaiting() == 0
                                && status.volumesBeingRemoved().isEmpty());
    }

    /** Waits until the packs of the cluster hold just one file. */
    void awaitOnePackedFile() {
        await(
                "one packed file",
                status -> status.packs().dataBytes() == (long) memory.size() * MIB);
    }

    /** Kills nodes with SIGKILL, and removes their disks. */
    void lose(List<String> nodes) {
        for (String node : nodes) {
            cluster.kill9(node);
            Shell.run(work, Map.of(), List.of("rm", "-r", cluster.data(node).toString()), timeout)
                    .orThrow();
        }
    }

    /**
     * Starts lost nodes with empty disks, and measures the healing from the moment when it may
     * begin.
     */
    Healing rebuild(List<String> nodes) throws IOException {
        List<ClusterReport.Node> lost =
                status().nodes().stream().filter(node -> nodes.contains(node.name())).toList();
        for (ClusterReport.Node node : lost) {
            ConfigFiles.change(
                    cluster.config(node.name()), Map.of("new-store", String.valueOf(node.id())));
            cluster.startServer(node.name());
        }
        await(
                "the new stores",
                status ->
                        status.packs().degraded() > 0
                                && status.nodes().stream()
                                                .filter(node -> node.state().equals("up"))
                                                .count()
                                        == NODES
                                && status.nodes().stream()
                                        .allMatch(node -> node.state().matches("up|healing-away")));
        long emptyBytes = nodes.stream().mapToLong(this::diskBytes).sum();
        var rebuilt = new AtomicLong(status().healing().chunksMoved());
        long beganNs = System.nanoTime();
        keelfs("heal resume");
        // The server counts its packs only every few seconds, but each rebuilt fragment at once.

        var lastRebuiltNs = new AtomicLong(beganNs);
        await(
                "the rebuild",
                status -> {
                    long moved = status.healing().chunksMoved();
                    if (rebuilt.getAndSet(moved) != moved && moved > 0) {
                        lastRebuiltNs.set(System.nanoTime());
                    }
                    return status.replicated();
                });
        if (lastRebuiltNs.get() == beganNs) {
            throw new IOException("the server counted no rebuilt fragment: " + status());
        }
        var healing =
                new Healing(
                        (lastRebuiltNs.get() - beganNs) / 1e9,
                        nodes.stream().mapToLong(this::diskBytes).sum() - emptyBytes);
        keelfs("heal pause");
        return healing;
    }

    private void await(String forWhat, Predicate<ClusterReport> condition) {
        try {
            Awaitility.await()
                    .pollInSameThread()
                    .pollInterval(POLL)
                    .timeout(timeout)
                    .until(() -> condition.test(status()));
        } catch (ConditionTimeoutException e) {
            throw new IllegalStateException("waited in vain for " + forWhat + ": " + status(), e);
        }
    }

    private ClusterReport status() {
        try {
            return ClusterReport.of(admin.status());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(e);
        }
    }

    private double serverCpuSeconds() {
        return cluster.parts().stream()
                        .filter(part -> !part.startsWith("mount"))
                        .flatMap(part -> cluster.pid(part).stream().boxed())
                        .flatMap(
                                pid ->
                                        ProcessHandle.of(pid)
                                                .flatMap(
                                                        process ->
                                                                process.info().totalCpuDuration())
                                                .stream())
                        .mapToLong(Duration::toMillis)
                        .sum()
                / 1e3;
    }

    /** Returns the CPU time of terminated child processes: cutime and cstime in proc(5). */
    private static double childrenCpuSeconds() throws IOException {
        String line = Files.readString(Path.of("/proc/self/stat"));
        String[] fields = line.substring(line.lastIndexOf(") ") + 2).split(" ", -1);
        return (Long.parseLong(fields[13]) + Long.parseLong(fields[14])) / TICKS_PER_SECOND;
    }

    static double secondsSince(long beganNs) {
        return (System.nanoTime() - beganNs) / 1e9;
    }

    @Override
    public void close() {
        try (Cluster _ = cluster;
                AdminConnection _ = admin) {
            // Closes both. The cluster looks for broken invariants in its logs.
        }
    }
}
