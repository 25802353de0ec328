package org.keelfs.it.scale;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.scale.LightHosts.LightCount;
import org.keelfs.metadata.store.RocksStore;
import org.keelfs.metadata.store.StoreBudget;

/** A small version of {@code scripts/scale --nodes}, with counts in the place of times. */
@Timeout(value = 600, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class LargeClusterTest {
    private static final int NODES = 40;
    private static final int SESSIONS = 200;
    private static final int CHUNKS = 100_000;
    private static final int DELETED = 5_000;
    private static final int LEASES = 100_000;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    private static void await(String what, BooleanSupplier condition) {
        Cluster.await(Duration.ofMinutes(3), what, condition);
    }

    @Test
    void theWorkOfTheServerIsBounded() throws IOException {
        try (Cluster cluster =
                        Cluster.builder().nodes(1).replicas(1).start(directory.resolve("run"));
                var large = new LargeCluster(cluster, NODES)) {
            LightHosts hosts = large.hosts;
            large.addFiles(500);
            var model = new PlacementModel(NODES, 1);
            long last = large.addChunks(CHUNKS, DELETED, model.write(0.3), 3);
            large.addSessions(SESSIONS);
            large.takeLeases(LEASES);

            large.nodes.forEach(node -> node.setReporting(true));
            await("the reports", () -> hosts.count(LightCount.REPORTED) >= 3L * CHUNKS);
            cluster.shell("rm large; sync .", LargeCluster.TIMEOUT).orThrow();
            await(
                    "the deletion",
                    () ->
                            hosts.count(LightCount.DROPPED) >= 3L * DELETED
                                    && cluster.servers().status().getGarbageChunks() == 0);
            assertEquals(3L * DELETED, hosts.count(LightCount.DROPPED));

            var _ = large.failOver();
            await("the reclaims", () -> hosts.count(LightCount.RECLAIMED) >= LEASES);
            assertEquals(0, hosts.count(LightCount.SESSIONS_LOST));
            assertEquals(0, hosts.count(LightCount.RECALLED));
            await(
                    "the end of idle connections",
                    () -> hosts.connections() <= 2 * (NODES + SESSIONS));

            assertEquals(0, hosts.count(LightCount.COMPARED), "a failover costs no comparison");
            aMissedWritePassesAComparison(large, last);

            hosts.copyMs = 0;
            large.loseNode();
            await("some moves", () -> hosts.count(LightCount.MOVED) > 1_500);
            String status = cluster.admin("status").output();
            assertTrue(status.lines().count() < 24, status);
            String leader = cluster.servers().leader();
            large.sessions.forEach(LightSession::close);
            large.sessions.clear();
            cluster.stop("mount1");
            cluster.stop(leader);
            int sets = setCount(cluster.data(leader));
            assertTrue(sets < model.setCount() + 150, sets + " sets after " + model);
        }
    }

    /** The comparison of all nodes asks each replica once. So a second question has passed it. */
    private static void aMissedWritePassesAComparison(LargeCluster large, long chunk) {
        LightHosts hosts = large.hosts;
        long before = hosts.count(LightCount.COMPARED);
        large.sessions.getFirst().reportMissed(large.nodes, 0);
        await("the comparison", () -> hosts.count(LightCount.COMPARED) > before);
        for (int i = 0; i < 2; i++) {
            var compared = new CompletableFuture<Long>();
            hosts.watched.put(chunk, compared);
            large.sessions.getFirst().reportMissed(large.nodes.subList(0, 1), chunk);
            await("the missed write", compared::isDone);
        }
        assertTrue(hosts.count(LightCount.COMPARED) - before < 3L * (CHUNKS - DELETED));
    }

    private static int setCount(Path data) {
        try (var store = RocksStore.open(data.resolve("store"), StoreBudget.SMALL)) {
            return store.read(
                    tables -> {
                        var sets = new AtomicInteger();
                        tables.nodeSets().forEachCount(_ -> sets.incrementAndGet());
                        return sets.get();
                    });
        }
    }
}
