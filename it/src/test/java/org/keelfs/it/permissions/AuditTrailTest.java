package org.keelfs.it.permissions;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;

/**
 * Programs on a real mount leave their entries in the audit log, and {@code keelfs audit} shows
 * them.
 */
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.COMMANDS)
final class AuditTrailTest {
    private static final Duration SHELL = Duration.ofSeconds(90);

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    /** Source, action, result and path of each entry. */
    private static List<String> entries(Cluster cluster, String path) throws IOException {
        List<String> entries = new ArrayList<>();
        for (String line :
                cluster.admin(
                                "audit", "show", "--json", "--user", "client", "--since", "1h",
                                "--path", path)
                        .orThrow()
                        .lines()
                        .toList()) {
            JsonNode entry = new ObjectMapper().readTree(line);
            entries.add(
                    Stream.of("source", "action", "result", "path")
                            .map(field -> entry.get(field).asText())
                            .collect(Collectors.joining(" ")));
        }
        return entries;
    }

    @Test
    void changesOpensRefusalsAndAlertsAreShown() throws IOException {
        try (Cluster cluster =
                Cluster.builder().nodes(1).replicas(1).start(directory.resolve("run"))) {
            cluster.shell(
                            """
        mkdir d; echo one > d/a; sync d/a; echo two >> d/a; sync d/a; mv d/a d/secret; chmod 600 d/secret
        : > $'evil\\n\\e[2J'; cat d/secret
        """,
                            SHELL)
                    .orThrow();
            // The last report of a mount comes with the end of its session.
            cluster.stop("mount1");
            List<String> entries = entries(cluster, "/d");
            assertEquals(
                    List.of(
                            "server mkdir ok main:/d",
                            "server create ok main:/d/a",
                            "server rename ok main:/d/a",
                            "server chmod ok main:/d/secret"),
                    entries.stream()
                            .filter(entry -> !entry.matches("mount .*|server (read|write) .*"))
                            .toList());
            assertTrue(entries.contains("mount open ok main:/d/secret"), entries::toString);

            // The kernel lets the owner pass. The mount refuses, and asks no server.
            cluster.admin("host", "set", "client", "--role", "writer", "--uids", "50000-50999")
                    .orThrow();
            cluster.up();
            String refused =
                    cluster.shell(
                                    "for i in $(seq 1100); do { : < d/secret; } 2>&1 || true; done | uniq -c",
                                    SHELL)
                            .orThrow();
            assertTrue(refused.matches("(?s) *1100 .*Permission denied\n"), refused);
            Cluster.await(
                    SHELL,
                    "an alert",
                    () ->
                            cluster.log("metadata1")
                                    .matches("(?s).*ALERT: client has \\d+ refusals.*"));
            assertTrue(
                    entries(cluster, "main:/d/secret")
                            .contains("mount open EACCES main:/d/secret"));

            String text = cluster.admin("audit", "show").orThrow();
            assertTrue(text.contains("main:/evil\\x0a\\x1b[2J") && !text.contains("\033"), text);
            assertTrue(text.contains("mode=0600") && text.contains("host set client"), text);
            assertTrue(cluster.admin("audit", "verify").orThrow().endsWith(": intact\n"));
            assertFollows(cluster);
        }
    }

    private void assertFollows(Cluster cluster) {
        String script =
                """
        exec 3< <(exec '%1$s/scripts/keelfs' audit show --follow --user admin --dir '%2$s'); follower=$!
        trap 'kill $follower' EXIT
        read -r -u 3
        '%1$s/scripts/keelfs' group add later --dir '%2$s'
        grep -m1 'group add later' <&3
        """;
        cluster.shell(
                        script.formatted(
                                Path.of(System.getProperty("keelfs.root", ".")).toAbsolutePath(),
                                cluster.directory()),
                        SHELL)
                .orThrow();
    }
}
