package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.StoreDamage;
import org.keelfs.it.cluster.Tags;

/** A storage node that comes back when its chunks are on other nodes. */
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class LateNodeTest {
    private static final Duration SHELL = Duration.ofSeconds(120);
    private static final int SECTOR_BYTES = 4096;
    private static final long FILE_BYTES = 3_000_000;
    private static final List<String> NODES = List.of("node1", "node2", "node3", "node4");

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @Test
    void givesBytesThatNobodyElseCanReadAndThenItsSpace() {
        try (var cluster =
                Cluster.builder()
                        .nodes(NODES.size())
                        .mounts(2)
                        .setting("heartbeat", "300ms")
                        .setting("heal-after", "2s")
                        .setting("scrub", "0d")
                        .start(directory.resolve("run"))) {
            cluster.shell(
                            "head -c %d /dev/urandom > big; sha256sum big > sum; sync big sum"
                                    .formatted(FILE_BYTES),
                            SHELL)
                    .orThrow();
            String late = holders(cluster).findFirst().orElseThrow();
            cluster.kill9(late);
            Cluster.await(
                    SHELL,
                    "all replicas on other nodes",
                    () -> holders(cluster).count() == NODES.size() && isReplicated(cluster));

            List<String> members = NODES.stream().filter(node -> !node.equals(late)).toList();
            for (String member : members) {
                assertTrue(StoreDamage.flip(cluster.data(member), SECTOR_BYTES) > 0);
            }
            // The members notice one damaged sector. They must not lose all the others.
            String one =
                    "timeout 10 dd if='%s/big' of=/dev/null bs=4k skip=99 count=1 iflag=direct";
            assertNotEquals(0, cluster.shell(one.formatted(cluster.mount(2)), SHELL).exitCode());

            cluster.up();

            Cluster.await(
                    SHELL,
                    "the space of " + late,
                    () -> StoreDamage.metric(cluster, late, "keelfs_store_chunks") == 0);
            String check = "cd '%s' && sha256sum --quiet -c sum".formatted(cluster.mount(2));
            cluster.shell(check, SHELL).orThrow();
        }
    }

    private static Stream<String> holders(Cluster cluster) {
        return NODES.stream().filter(node -> StoreDamage.logBytes(cluster.data(node)) > FILE_BYTES);
    }

    private static boolean isReplicated(Cluster cluster) {
        return cluster.admin("heal", "status").exitCode() == 0;
    }
}
