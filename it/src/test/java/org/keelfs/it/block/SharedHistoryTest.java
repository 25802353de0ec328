package org.keelfs.it.block;

import static org.junit.jupiter.api.Assertions.assertNull;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.FarNetwork;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.history.ObjectChecker;
import org.keelfs.it.history.RecordedCall;
import org.keelfs.it.history.RegisterModel;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Three servers of one shared device, each a process of its own, work on the same few sectors. The
 * third one lives in a network of its own. No request may fail.
 */
@Tag(Tags.HISTORIES)
@Timeout(value = 900, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class SharedHistoryTest {
    private static final Logger LOG = LoggerFactory.getLogger(SharedHistoryTest.class);
    private static final Duration WAIT = Duration.ofSeconds(150);
    private static final Duration SERVING = Duration.ofSeconds(900);
    private static final int HOSTS = 3;
    private static final int NODES = 4;
    private static final int METADATA_ADDRESS = 10;
    private static final int METADATA_PORT = 7400;
    private static final int NODE_PORT = 7401;

    /** Two neighbours, and sectors of two other chunks. */
    private static final long[] SECTORS = {0, 1, 20_000, 40_000};

    /** Requests of each host that show that it goes on. */
    private static final int PROGRESS = 200;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    private final Queue<RecordedCall> calls = new ConcurrentLinkedQueue<>();
    private final AtomicLong values = new AtomicLong();
    private final AtomicLongArray answered = new AtomicLongArray(HOSTS);
    private final List<Future<?>> workers = new ArrayList<>();
    private volatile boolean stops;

    @Test
    void staysLinearizableWhileNodesAreKilledCutOffDrainedAndHealed(@TempDir Path sockets)
            throws Exception {
        ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
        try (var network = FarNetwork.make();
                Cluster cluster = start(network)) {
            cluster.admin("block", "create", "disk", "--size", "256M", "--shared").orThrow();
            for (int i = 0; i < 2 * HOSTS; i++) {
                int host = i % HOSTS;
                Path socket = sockets.resolve("host" + host);
                if (i < HOSTS) {
                    serve(cluster, host == HOSTS - 1 ? network.enter() : List.of(), socket);
                }
                workers.add(threads.submit(() -> work(host, socket)));
            }
            disturb(cluster, network);
            stops = true;
            for (Future<?> worker : workers) {
                worker.get();
            }
            awaitHealthy(cluster);
            cluster.admin("fsck").orThrow();
        } finally {
            threads.shutdownNow();
        }
        LOG.info("{} requests, {} of them writes", calls.size(), values.get());
        for (long sector : SECTORS) {
            var ofSector =
                    calls.stream()
                            .filter(call -> call.object().equals("sector " + sector))
                            .toList();
            assertNull(ObjectChecker.check(new RegisterModel(0L), ofSector, HOSTS));
        }
    }

    private void disturb(Cluster cluster, FarNetwork network) {
        awaitProgress("the start");
        cluster.kill9("node1");
        awaitProgress("a node was killed");
        cluster.startServer("node1");
        awaitHealthy(cluster);
        network.dropPackets(network.address(METADATA_ADDRESS + 2));
        awaitProgress("one host was cut off from a node");
        network.reconnect();
        cluster.pause("node3");
        awaitProgress("a node was stopped");
        cluster.resume("node3");
        cluster.admin("block", "snapshot", "disk", "then").orThrow();
        awaitProgress("a snapshot");
        cluster.shell("dd if=block-devices/disk of=/dev/null bs=4k count=2", WAIT).orThrow();
        awaitProgress("a mount has read");
        cluster.admin("node", "drain", "node2").orThrow();
        awaitProgress("a node was drained");
        cluster.kill9("metadata1");
        cluster.startServer("metadata1");
        awaitHealthy(cluster);
        awaitProgress("the server has restarted");
    }

    private static void awaitHealthy(Cluster cluster) {
        Cluster.await(WAIT, "all replicas", () -> cluster.admin("heal", "status").exitCode() == 0);
    }

    private void awaitProgress(String after) {
        for (int i = 0; i < HOSTS; i++) {
            int host = i;
            long before = answered.get(host);
            Cluster.await(
                    WAIT,
                    "host %d after %s".formatted(host, after),
                    () -> {
                        workers.stream()
                                .filter(Future::isDone)
                                .findAny()
                                .ifPresent(
                                        ended -> {
                                            throw new AssertionError(
                                                    "after " + after, ended.exceptionNow());
                                        });
                        return answered.get(host) >= before + PROGRESS;
                    });
        }
    }

    private void work(int host, Path socket) {
        var random = new SplittableRandom();
        try (var client = new SectorClient(socket)) {
            while (!stops) {
                long sector = SECTORS[random.nextInt(SECTORS.length)];
                boolean writes = random.nextBoolean();
                long begunNs = System.nanoTime();
                long value = writes ? values.incrementAndGet() : client.read(sector);
                if (writes) {
                    client.write(sector, value);
                }
                String text = Long.toString(value);
                calls.add(
                        new RecordedCall(
                                host + 1,
                                host,
                                writes ? "write" : "read",
                                "sector " + sector,
                                List.of(text),
                                begunNs,
                                System.nanoTime(),
                                0,
                                text,
                                0));
                answered.incrementAndGet(host);
                // The checker's memory grows with the square of the calls.
                LockSupport.parkNanos(random.nextLong(20_000_000));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static void serve(Cluster cluster, List<String> enter, Path socket) {
        Path keelfs = Path.of(System.getProperty("keelfs.root"), "scripts/keelfs");
        String command = "cd /; exec %s '%s' block serve disk --socket '%s' --dir '%s' >'%s' 2>&1";
        var _ =
                cluster.inBackground(
                        command.formatted(
                                enter.stream()
                                        .map(word -> "'" + word + "'")
                                        .collect(Collectors.joining(" ")),
                                keelfs,
                                socket,
                                cluster.directory(),
                                directory.resolve(socket.getFileName() + ".log")),
                        SERVING);
        Cluster.await(WAIT, socket.toString(), () -> Files.exists(socket));
    }

    /** Servers that listen where the far host reaches them, each on an address of its own. */
    private static Cluster start(FarNetwork network) throws IOException {
        Cluster cluster =
                Cluster.builder()
                        .nodes(NODES)
                        .setting("heartbeat", "500ms")
                        .setting("metadata-host", network.address(METADATA_ADDRESS))
                        .prepare(directory.resolve("run"));
        try {
            Files.createDirectories(cluster.directory().resolve("conf"));
            configure(
                    cluster,
                    "metadata1",
                    network.address(METADATA_ADDRESS),
                    "port: %d\nmetrics-port: 0\n".formatted(METADATA_PORT));
            for (int i = 1; i <= NODES; i++) {
                String more = "port: %d\nmetrics-port: -1\nrack: rack%d\nmetadata-port: %d\n";
                configure(
                        cluster,
                        "node" + i,
                        network.address(METADATA_ADDRESS + i),
                        more.formatted(NODE_PORT, i, METADATA_PORT));
            }
            cluster.up();
            return cluster;
        } catch (IOException | RuntimeException | AssertionError e) {
            cluster.close();
            throw e;
        }
    }

    private static void configure(Cluster cluster, String name, String host, String more)
            throws IOException {
        String settings =
                "name: %1$s\nhost: %2$s\ndata-dir: %3$s\nca: %4$s/ca.crt\ncert: %4$s/%1$s.crt\nkey: %4$s/%1$s.key\n";
        Files.writeString(
                cluster.config(name),
                settings.formatted(
                                name, host, cluster.data(name), cluster.directory().resolve("pki"))
                        + more);
    }
}
