package org.keelfs.it.monitor;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;

/** The dashboard shows each disk class, and what has yet to move to it. */
@Tag(Tags.COMMANDS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class DiskClassPageTest {
    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @AutoClose private Cluster cluster;

    @Test
    void theMisplacedBytesOfAClassFallToZero() throws IOException {
        cluster = Cluster.builder().nodes(2).replicas(1).start(directory.resolve("run"));
        cluster.admin("node", "set", "node1", "--class", "ssd").orThrow();
        cluster.admin("node", "set", "node2", "--class", " HDD ").orThrow();
        cluster.admin("volume", "set", "main", "--class", "ssd").orThrow();
        cluster.shell("head -c 3M /dev/urandom > f; sync f", Duration.ofMinutes(1)).orThrow();
        cluster.admin("heal", "pause").orThrow();
        cluster.admin("volume", "set", "main", "--class", "hdd", "--no-wait").orThrow();
        try (var browser = new Browser(directory.resolve("browser"))) {
            browser.open(link());

            browser.await("#classes", "hdd");
            browser.await("#classes", "3.0 MiB");
            browser.await("#nodes", ", ssd");
            cluster.admin("heal", "resume").orThrow();
            browser.await("#classes tbody tr:last-child td:last-child", "0 B");
        }
        String layout = cluster.admin("layout", "/f").orThrow();
        assertTrue(layout.contains("node2:hdd"), layout);
    }

    private String link() {
        return cluster.admin("dashboard").orThrow().strip();
    }
}
