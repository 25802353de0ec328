package org.keelfs.it.permissions;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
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

/** The audit log outlives its leader, and tells of a restore. */
@Tag(Tags.FAULTS)
@Timeout(value = 400, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class AuditFailoverTest {
    private static final Duration SHELL = Duration.ofSeconds(120);
    private static final int UNHEALTHY = 8;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    private static List<String> made(Cluster cluster) {
        return cluster.admin("audit", "show")
                .orThrow()
                .lines()
                .filter(line -> line.contains(" mkdir "))
                .map(line -> line.substring(line.indexOf("main:")))
                .toList();
    }

    @Test
    void theLogSurvivesAFailoverAndReportsARestore() {
        try (Cluster cluster =
                Cluster.builder()
                        .metadata(3)
                        .nodes(1)
                        .replicas(1)
                        .setting("heartbeat", "500ms")
                        .start(directory.resolve("run"))) {
            cluster.shell("mkdir before; sync .", SHELL).orThrow();
            String leader = cluster.servers().leader();
            cluster.kill9(leader);
            cluster.shell("mkdir after; sync .", SHELL).orThrow();
            assertEquals(List.of("main:/before", "main:/after"), made(cluster));
            cluster.servers().start(leader);
            assertTrue(cluster.admin("audit", "verify").orThrow().endsWith(": intact\n"));
            cluster.servers().assertEqualTables();

            String backup = directory.resolve("backup.zip").toString();
            cluster.admin("metadata", "backup", backup).orThrow();
            cluster.shell("mkdir lost; sync .", SHELL).orThrow();
            cluster.stop("mount1");
            List.of("metadata1", "metadata2", "metadata3").forEach(cluster::kill9);
            cluster.admin("metadata", "restore", backup).orThrow();
            cluster.up();

            assertEquals(List.of("main:/before", "main:/after"), made(cluster));
            Shell.Result verified = cluster.admin("audit", "verify");
            assertEquals(UNHEALTHY, verified.exitCode(), verified::toString);
            assertEquals(
                    List.of("restore"),
                    verified.output()
                            .lines()
                            .filter(line -> line.contains("(noted in "))
                            .map(line -> line.substring(0, line.indexOf(':')))
                            .distinct()
                            .toList(),
                    verified::toString);
        }
    }
}
