package org.keelfs.it.monitor;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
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

            assertOnlyMetadataServersAreTrusted(cluster, prometheus, address(cluster, first));

            cluster.kill9(first);
            String leader = address(cluster, cluster.servers().leaderAfter(first));
            String unresponsive = "keelfs_metadata_member_up{server=\"" + first + "\"} 0.0";
            Cluster.await(
                    SHELL,
                    "a silent member",
                    () -> get(leader, "/metrics", token).contains(unresponsive));
            assertHas("keelfs_metadata_leader 1.0", get(leader, "/metrics", token));
            assertHas("HTTP/1.1 401", get(leader, "/metrics", "wrong"));
            Shell.Result status = cluster.admin("status");
            assertEquals(8, status.exitCode(), status::toString);
            assertHas("metadata server " + first + " has been down", status.output());

            cluster.servers().start(first);
            String follower = address(cluster, first);
            assertHas("Location: https://" + leader + "/", get(follower, "/history", ""));
            assertHas("keelfs_metadata_leader 0.0", get(follower, "/metrics", ""));
            assertHas("follower", cluster.admin("metadata", "list").orThrow());
        }
    }

    /** Verifies certificates with the printed CA and name, as Prometheus does. */
    private void assertOnlyMetadataServersAreTrusted(
            Cluster cluster, String prometheus, String address) {
        String script =
                """
            sed -n '/BEGIN CERT/,/END CERT/s/^ *//p' <<<"$PRINTED" >printed.crt
            name=$(sed -n 's/^ *server_name: //p' <<<"$PRINTED")
            check="-CAfile printed.crt -verify_hostname $name"
            openssl s_client $check -verify_return_error -servername $name -connect %s </dev/null >/dev/null
            openssl verify $check '%s' 2>&1 || true
            """
                        .formatted(
                                address,
                                cluster.config("node1")
                                        .resolveSibling(
                                                ConfigFiles.setting(
                                                        cluster.config("node1"), "cert")));
        assertHas(
                "hostname mismatch",
                Shell.bash(directory, Map.of("PRINTED", prometheus), "set -e; " + script, SHELL)
                        .orThrow());
    }

    /** A server logs an error when SIGHUP finds no certificate. */
    private static void provokeError(Cluster cluster, String server) throws IOException {
        Path config = cluster.config(server);
        Path certificate = config.resolveSibling(ConfigFiles.setting(config, "cert"));
        Path away = Files.move(certificate, certificate.resolveSibling("away"));
        cluster.signal(server, "HUP");
        Cluster.await(
                SHELL,
                "an error of " + server,
                () -> cluster.log(server).contains("SIGHUP: nothing changes"));
        Files.move(away, certificate);
    }

    private static void awaitErrorAlert(Cluster cluster, String leader, String server) {
        var alert = Pattern.compile("ALERT: .*" + server + " logged an error at .* on 127.0.0.1");
        Cluster.await(
                SHELL,
                "the alert about " + server,
                () -> alert.matcher(cluster.log(leader)).find());
    }

    @Test
    void anErrorOfAnyServerCausesAnAlertAlsoJustBeforeACrash() throws IOException {
        try (Cluster cluster =
                Cluster.builder()
                        .metadata(3)
                        .nodes(1)
                        .replicas(1)
                        .start(directory.resolve("run"))) {
            String leader = cluster.servers().leader();
            List<String> followers =
                    cluster.servers().members().stream()
                            .filter(name -> !name.equals(leader))
                            .toList();
            assertFalse(cluster.log(leader).contains("logged an error"), cluster.log(leader));
            for (String server : List.of("node1", leader, followers.getFirst())) {
                provokeError(cluster, server);
                awaitErrorAlert(cluster, leader, server);
            }
            assertHas("healthy", cluster.admin("status").orThrow());

            // No leader runs, so only the file can bring this error past the crash.
            String crashing = followers.getLast();
            cluster.kill9(leader);
            cluster.stop(followers.getFirst());
            provokeError(cluster, crashing);
            cluster.kill9(crashing);
            cluster.up();
            String next = cluster.servers().leader();
            awaitErrorAlert(cluster, next, crashing);
            String logs =
                    cluster.servers().members().stream()
                            .map(cluster::log)
                            .collect(Collectors.joining());
            assertEquals(
                    1,
                    logs.lines().filter(line -> line.matches(".*ALERT: .*node1 logged.*")).count(),
                    logs);
        }
    }
}
