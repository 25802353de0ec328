package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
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
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.Tags;

/** Each of three metadata servers has a small disk. Another program fills that of the leader. */
@Tag(Tags.FAULTS)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class FullLeaderDiskTest {
    private static final Duration SHELL = Duration.ofSeconds(60);

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private Cluster cluster;

    @BeforeAll
    void start() {
        cluster =
                Cluster.builder()
                        .metadata(3)
                        .nodes(1)
                        .replicas(1)
                        .mounts(2)
                        .setting("store-reserve", "128M")
                        .prepare(directory.resolve("run"));
        // Without a configuration, up takes the directories for those of another program.
        String disks =
                """
                mkdir -p run/conf; echo 'nodes: 1' > run/conf/cluster.yaml
                for disk in run/data/metadata{1,2,3}; do
                    mkdir -p $disk; mount -t tmpfs -o size=256m none $disk
                done
                """;
        Shell.bash(directory, Map.of(), disks, SHELL).orThrow();
        cluster.up();
    }

    @AfterEach
    void freeCapacity() {
        Shell.bash(directory, Map.of(), "rm -f run/data/metadata*/other", SHELL).orThrow();
        cluster.up();
        cluster.servers().assertEqualTables();
    }

    @Test
    void aLeaderThatHasOnlyItsReserveHandsOver() throws IOException {
        try (var programs = SteadyPrograms.start(cluster, "reserve")) {
            String full = cluster.servers().leader();
            onDisk(
                    full,
                    "fallocate -l $(( $(df --output=avail -B1 . | tail -1) - (100 << 20) )) other");
            var _ = cluster.servers().leaderAfter(full);
            programs.finish();
            assertTrue(cluster.pid(full).isPresent());
            Shell.Result status = cluster.admin("status");
            assertTrue(
                    status.output()
                            .lines()
                            .anyMatch(line -> line.contains(full) && line.contains("full")),
                    status::toString);
        }
    }

    @Test
    void aLeaderThatCannotWriteItsLogEnds() throws IOException {
        try (var programs = SteadyPrograms.start(cluster, "nothing")) {
            String full = cluster.servers().leader();
            onDisk(full, "! cat /dev/zero > other");
            // A server may go on for a while in the space that its files have taken before.
            Cluster.await(
                    SHELL.multipliedBy(2),
                    full + " to end",
                    () -> {
                        onDisk(full, "! cat /dev/zero >> other");
                        cluster.shell(
                                        "cd $(mktemp -d -p .); seq -f %0200g 2000 | xargs touch; sync .",
                                        SHELL)
                                .orThrow();
                        return cluster.pid(full).isEmpty();
                    });
            assertTrue(cluster.log(full).contains("No space left"), cluster.log(full));
            programs.finish();
        }
    }

    private void onDisk(String server, String script) {
        Shell.bash(cluster.data(server), Map.of(), script, SHELL).orThrow();
    }
}
