package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.config.ConfigFile;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.StoreDamage;
import org.keelfs.it.cluster.Tags;

/** The setting {@code heap} on real processes, and budgets that do not fit. */
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.COMMANDS)
final class HeapSettingTest {
    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @Test
    void budgetsFollowTheHeapOrAreRefused() {
        try (Cluster cluster =
                Cluster.builder()
                        .nodes(1)
                        .replicas(1)
                        .setting("heap", "300M")
                        .start(directory.resolve("run"))) {
            assertEquals(
                    100 << 20,
                    StoreDamage.metric(
                            cluster, "node1", "keelfs_buffer_budget_bytes{pool=\"index\""),
                    1 << 20);
            cluster.down();
            assertRefused(cluster, "index-memory", "200M", "node1", "storage-node");
            assertRefused(cluster, "sessions-max", "9000", "metadata1", "metadata-server");
            assertRefused(
                    cluster,
                    "inodes-max",
                    "900000",
                    "mount1",
                    "mount",
                    "main",
                    cluster.mount().toString());
            assertRefused(
                    cluster,
                    "clean-cache",
                    "1T",
                    "mount1",
                    "mount",
                    "main",
                    cluster.mount().toString());
        }
    }

    private static void assertRefused(
            Cluster cluster, String key, String value, String part, String... command) {
        cluster.environment().put(ConfigFile.environmentName(key), value);
        Shell.Result result =
                cluster.keelfs(
                        Stream.concat(
                                        Stream.of(command),
                                        Stream.of("--config", cluster.config(part).toString()))
                                .toArray(String[]::new));
        cluster.environment().remove(ConfigFile.environmentName(key));
        assertTrue(
                result.exitCode() == 2 && result.errors().matches(".*heap.*\n"), result::toString);
    }
}
