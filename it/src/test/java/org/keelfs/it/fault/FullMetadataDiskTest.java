package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.Tags;

/** The metadata server has a small disk of its own, which another program fills. */
@Tag(Tags.FAULTS)
final class FullMetadataDiskTest {
    private static final Duration SHELL = Duration.ofSeconds(60);

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @Test
    @Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void programsGetEnospcAndTheServerLivesOn() {
        try (Cluster cluster =
                Cluster.builder()
                        .nodes(1)
                        .replicas(1)
                        .setting("store-reserve", "128M")
                        .setting("renew", "500ms")
                        .start(directory.resolve("run"))) {
            cluster.shell("echo text > old; touch gone; sync old", SHELL).orThrow();
            cluster.stop("metadata1");
            String disk = "d='" + cluster.data("metadata1") + "'; ";
            bash(disk + "mv $d kept; mkdir $d");
            var refused = cluster.tryUp();
            assertTrue(refused.errors().contains("Is the disk mounted?"), refused::toString);

            bash(disk + "mount -t tmpfs -o size=256m none $d; cp -a kept/. $d");
            cluster.up();
            bash(
                    disk
                            + "fallocate -l $(( $(df --output=avail -B1 $d | tail -1) - (100 << 20) )) $d/other");
            Cluster.await(
                    SHELL,
                    "ENOSPC",
                    () ->
                            cluster.shell("mktemp -p . 2>&1", SHELL)
                                    .output()
                                    .contains("No space left"));
            var status = cluster.admin("status");
            assertTrue(
                    status.output().startsWith("the disk of the metadata server is full"),
                    status::toString);
            assertEquals(
                    "text\nmore\n",
                    cluster.shell("rm gone; echo more >> old; sync old; cat old", SHELL).orThrow());

            bash(disk + "rm $d/other");
            Cluster.await(
                    SHELL,
                    "room",
                    () -> cluster.shell("touch new; sync new", SHELL).exitCode() == 0);
        }
    }

    private void bash(String script) {
        Shell.bash(directory, Map.of(), script, SHELL).orThrow();
    }
}
