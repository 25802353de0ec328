package org.keelfs.it.pack;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.client.pack.ChunkPlaces;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.StoreDamage;
import org.keelfs.it.cluster.Tags;
import org.keelfs.model.ChunkId;

/**
 * A pack of 2+2 lives through a drain, the loss of a node, and damage. Each test leaves the cluster
 * to the next.
 */
@Tag(Tags.FAULTS)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class PackHealingTest {
    private static final Duration WAIT = Duration.ofSeconds(120);
    private static final String HEALTHY = "healthy: 1 pack has all of its fragments";

    /** The node of whose empty store the test has a copy. */
    private static final String RESTORED = "node1";

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    private Cluster cluster;

    @BeforeAll
    void start() {
        cluster =
                Cluster.builder()
                        .nodes(5)
                        .setting("heartbeat", "500ms")
                        .setting("heal-after", "4s")
                        .start(directory.resolve("run"));
        cluster.pause(RESTORED);
        try {
            sh("cp -a --sparse=always %s older".formatted(cluster.data(RESTORED)));
        } finally {
            cluster.resume(RESTORED);
        }
        sh(
                "head -c 3000000 /dev/urandom > twin; dd if=twin of=%s/file conv=fsync status=none bs=1M"
                        .formatted(cluster.mount()));
        try (var host = new PackHost(cluster, "packer")) {
            host.pack("file", PackHost.options("2+2", false, false));
        }
    }

    @AfterAll
    void stop() {
        try (Cluster _ = cluster) {
            // Closes what has started.
        }
    }

    private void sh(String script) {
        cluster.shell("set -e; cd " + directory + "; " + script, WAIT).orThrow();
    }

    /** A client keeps the places that it knows while they work. So each look needs a new one. */
    private ChunkPlaces places() {
        try (var host = new PackHost(cluster, "packer")) {
            return host.places("file", 0);
        }
    }

    private List<String> holders() {
        return places().fragmentNodes();
    }

    private String holderBut(List<String> others) {
        return holders().stream().filter(node -> !others.contains(node)).findFirst().orElseThrow();
    }

    private List<ChunkId> fragmentsOn(List<String> nodes) {
        ChunkPlaces places = places();
        return nodes.stream()
                .map(
                        node ->
                                places.pack()
                                        .fragments()
                                        .get(places.fragmentNodes().indexOf(node))
                                        .id())
                .toList();
    }

    private void awaitStatus(String text) {
        Cluster.await(WAIT, text, () -> cluster.admin("status").output().contains(text));
    }

    private void assertReadWithout(List<String> dead) {
        dead.forEach(cluster::stop);
        cluster.admin("get", "file", directory.resolve("got").toString()).orThrow();
        sh("cmp got twin; rm got");
    }

    @Test
    @Order(1)
    void aDrainEndsWhenTheFragmentHasMoved() {
        String drained = holderBut(List.of(RESTORED));
        cluster.admin("node", "drain", drained).orThrow();
        assertFalse(holders().contains(drained));
        cluster.admin("node", "drain", "--stop", drained).orThrow();
        awaitStatus("1 pack stores 2.9 MiB of data in 5.8 MiB: 2.8 MiB less than replicas");
    }

    @Test
    @Order(2)
    void theFragmentOfALostNodeIsRebuiltUnlessHealingIsPaused() {
        String lost = holderBut(List.of(RESTORED));
        cluster.admin("heal", "pause").orThrow();
        cluster.kill9(lost);
        Cluster.await(
                WAIT,
                "the loss of " + lost,
                () -> {
                    String status = cluster.admin("status").output();
                    return status.contains(" lost ")
                            && status.startsWith(lost + " has been down")
                            && status.lines()
                                    .findFirst()
                                    .orElseThrow()
                                    .contains(
                                            "Meanwhile 1 pack misses fragments, healing is paused");
                });
        assertTrue(holders().contains(lost));
        cluster.admin("heal", "resume").orThrow();
        Cluster.await(WAIT, "the rebuild", () -> !holders().contains(lost));
        cluster.admin("node", "remove", lost).orThrow();
        String refusal = cluster.admin("node", "drain", RESTORED).errors();
        assertTrue(refusal.contains("can take 1 fragment of node1: add a node first"), refusal);
    }

    /** The cluster has exactly k + m nodes now. */
    @Test
    @Order(3)
    void flippedBitsAndAnOlderStoreAreHealedOnTheirOwnNodes() {
        String flipped = holderBut(List.of(RESTORED));
        List<String> hurt = List.of(RESTORED, flipped);
        List<ChunkId> before = fragmentsOn(hurt);
        assertReadWithout(hurt);
        String refusal = cluster.admin("node", "remove", holderBut(hurt)).errors();
        assertTrue(refusal.contains("1 pack would have too few fragments to be read"), refusal);

        sh("rm -r %1$s; mv older %1$s".formatted(cluster.data(RESTORED)));
        assertTrue(StoreDamage.flip(cluster.data(flipped), 100_003) > 0);
        StoreDamage.scrubSoon(cluster.data(flipped));
        hurt.forEach(cluster::startServer);
        Cluster.await(WAIT, "two rebuilds", () -> Collections.disjoint(before, fragmentsOn(hurt)));
        awaitStatus(HEALTHY);

        assertReadWithout(holders().stream().filter(node -> !hurt.contains(node)).toList());
        cluster.kill9(flipped);
        awaitStatus("1 pack has too few good fragments to be read");
    }
}
