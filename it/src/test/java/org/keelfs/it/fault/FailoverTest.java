package org.keelfs.it.fault;

import java.io.IOException;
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
import org.keelfs.it.cluster.MetadataServers;
import org.keelfs.it.cluster.Tags;

/**
 * The leader of three real metadata servers is killed while programs work on two mounts. {@code
 * FailoverScenesTest} has the other failures, in the simulator.
 */
@Tag(Tags.ALONE)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class FailoverTest {
    private static final Duration LONGEST_CALL = Duration.ofSeconds(10);

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    @Test
    void programsOnlyPauseWhenTheLeaderIsKilled() throws IOException {
        try (var cluster =
                Cluster.builder().metadata(3).mounts(2).start(directory.resolve("run"))) {
            MetadataServers servers = cluster.servers();
            servers.awaitCaughtUp();
            try (var programs = SteadyPrograms.start(cluster, "killed")) {
                cluster.kill9(servers.leader());
                programs.finish();
                programs.assertLongestCall(LONGEST_CALL);
            }
            cluster.up();
            servers.assertEqualTables();
        }
    }
}
