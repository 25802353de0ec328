package org.keelfs.it.monitor;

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
import org.keelfs.cli.host.ConfigFiles;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.Tags;

/** The dashboard's port, the metrics and the status of three metadata servers. */
@Tag(Tags.FAULTS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class GroupMonitoringTest {
    private static final Duration SHELL = Duration.ofSeconds(60);

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    private static String address(Cluster cluster, String server) {
        return "127.0.0.1:" + ConfigFiles.setting(cluster.config(server), "dashboard-port");
    }

    private String get(String address, String path, String token) {
        String script =
                "printf 'GET %s HTTP/1.1\\r\\nAuthorization: Bearer %s\\r\\n\\r\\n' | openssl s_client -quiet -connect %s 2>/dev/null || true";
        return Shell.bash(directory, Map.of(), script.formatted(path, token, address), SHELL)
                .orThrow();
    }

    private static void assertHas(String part, String text) {
        assertTrue(text.contains(part), text);
    }

    @Test
    void theNextLeaderServesTheSameTokenAndFollowersPointToIt() {
        try (Cluster cluster =
                Cluster.builder()
                        .metadata(3)
                        .nodes(1)
                        .replicas(1)
                        .start(directory.resolve("run"))) {
            String first = cluster.servers().leader();
            String prometheus = cluster.admin("dashboard", "--metrics").orThrow();
            String token = prometheus.replaceAll("(?s).*credentials: (\\S+).*", "$1");
            cluster.servers()
                    .members()
                    .forEach(name -> assertHas(address(cluster, name), prometheus));

            cluster.kill9(first);
            String leader = address(cluster, cluster.servers().leaderAfter(first));
            String silent = "keelfs_metadata_member_up{server=\"" + first + "\"} 0.0";
            Cluster.await(
                    SHELL,
                    "a silent member",
                    () -> get(leader, "/metrics", token).contains(silent));
            assertHas("keelfs_metadata_leader 1.0", get(leader, "/metrics", token));
            assertHas("HTTP/1.1 401", get(leader, "/metrics", "wrong"));
            Shell.Result status = cluster.admin("status");
            assertEquals(8, status.exitCode(), status::toString);
            assertHas("metadata server " + first + " has been silent", status.output());

            cluster.servers().start(first);
            String follower = address(cluster, first);
            assertHas("Location: https://" + leader + "/", get(follower, "/history", ""));
            assertHas("keelfs_metadata_leader 0.0", get(follower, "/metrics", ""));
            assertHas("follower", cluster.admin("metadata", "list").orThrow());
        }
    }
}
