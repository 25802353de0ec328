package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.StoreDamage;
import org.keelfs.it.cluster.Tags;

/** Disks that change bytes, and disks that return errors. No client helps with the repair. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class BadDiskTest {
    private static final Duration SHELL = Duration.ofSeconds(120);
    private static final int SECTOR_BYTES = 4096;

    /** Sectors that are damaged at the least, of 2,200. */
    private static final int FLIPPED_MIN = 50;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private Cluster cluster;

    @BeforeAll
    void start() {
        cluster =
                Cluster.builder()
                        .nodes(4)
                        .setting("heartbeat", "300ms")
                        .start(directory.resolve("run"));
    }

    /** Flips bits in these stores while their nodes are off, and waits until all are good again. */
    private void damageAndRepair(List<String> nodes, int everyBytes) {
        nodes.forEach(cluster::stop);
        for (String node : nodes) {
            assertTrue(StoreDamage.flip(cluster.data(node), everyBytes) > 0);
            StoreDamage.scrubSoon(cluster.data(node));
        }
        cluster.up();
        for (String node : nodes) {
            Cluster.await(
                    SHELL,
                    "the repair of " + node,
                    () -> {
                        double damaged = metric(node, "keelfs_store_damaged_sectors_total");
                        double repaired = metric(node, "keelfs_store_repaired_sectors_total");
                        double scrubbed = metric(node, "keelfs_store_last_scrub_timestamp_seconds");
                        return scrubbed > 0 && damaged > FLIPPED_MIN && repaired == damaged;
                    });
        }
    }

    private double metric(String node, String name) {
        return StoreDamage.metric(cluster, node, name);
    }

    private void checkFile() {
        // A new mount has no bytes in memory.
        cluster.stop("mount1");
        cluster.up();
        cluster.shell("sha256sum --quiet -c sum", SHELL).orThrow();
    }

    @Test
    void damagedSectorsAreRepairedAndABadDiskIsEmptied() {
        cluster.shell("head -c 9000000 /dev/urandom > big; sha256sum big > sum; sync .", SHELL)
                .orThrow();
        cluster.stop("mount1");
        List<String> holders =
                Stream.of("node1", "node2", "node3", "node4")
                        .filter(node -> StoreDamage.logBytes(cluster.data(node)) > 9_000_000)
                        .toList();
        assertEquals(3, holders.size());
        String first = holders.getFirst();
        damageAndRepair(List.of(first), 100_000);
        // The others lose every sector. Only the first has them all.
        damageAndRepair(holders.subList(1, 3), SECTOR_BYTES);
        checkFile();

        cluster.stop(first);
        StoreDamage.makeUnreadable(cluster.data(first));
        StoreDamage.scrubSoon(cluster.data(first));
        cluster.up();
        Cluster.await(
                SHELL,
                "the server to hear of the bad disk",
                () -> cluster.log("metadata1").contains("Replace the disk"));
        String status = cluster.admin("status").output();
        assertTrue(status.contains(first + " has a bad disk"), status);
        // This only waits until the node is empty.
        cluster.admin("node", "drain", first).orThrow();
        cluster.kill9(first);
        cluster.stop(holders.getLast());
        cluster.shell("sha256sum --quiet -c sum", SHELL).orThrow();
    }
}
