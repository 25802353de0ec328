package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.SlowDisks;
import org.keelfs.it.cluster.Tags;
import org.keelfs.report.ClusterHealth;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The throughput beside a slow node, which only real processes can show. {@code
 * GrayFailureScenesTest} has the other cases of a node that is behind, in the simulator.
 */
@Timeout(value = 600, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class LaggingNodeTest {
    private static final Logger LOG = LoggerFactory.getLogger(LaggingNodeTest.class);
    private static final Duration PATIENCE = Duration.ofMinutes(3);

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @Test
    void largeWritesDoNotWaitForASlowNode() {
        try (var cluster = Cluster.builder().prepare(directory.resolve("run"))) {
            var disks = new SlowDisks(cluster);
            disks.install();
            cluster.up();
            long _ = mibPerSecond(cluster);
            disks.delay("node3", 1_200, 0);
            long slow = mibPerSecond(cluster);
            cluster.kill9("node3");
            long dead = mibPerSecond(cluster);
            String figures =
                    "%d MiB/s beside a slow node, %d beside a dead one".formatted(slow, dead);
            LOG.warn("{}", figures);
            assertTrue(2 * slow >= dead, figures);

            disks.heal();
            cluster.up();
            Cluster.await(
                    PATIENCE,
                    "all replicas",
                    () -> new ClusterHealth(cluster.servers().status()).isReplicated());
            assertTrue(cluster.admin("fsck").orThrow().startsWith("clean"));
        }
    }

    private static long mibPerSecond(Cluster cluster) {
        long beganNs = System.nanoTime();
        cluster.shell("dd if=/dev/zero of=large bs=1M count=768 conv=fsync; rm large", PATIENCE)
                .orThrow();
        return 768_000_000_000L / (System.nanoTime() - beganNs);
    }
}
