package org.keelfs.it.permissions;

import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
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
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.Tags;

/** Users and limited hosts through a failover and a restore. */
@Tag(Tags.FAULTS)
@Timeout(value = 400, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class UsersFaultTest {
    private static final Duration SHELL = Duration.ofSeconds(120);

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    private static Cluster.Builder builder() {
        return Cluster.builder().nodes(1).replicas(1).setting("heartbeat", "500ms");
    }

    private Shell.Result asAlice(Cluster cluster, String arguments) {
        String script = "echo her-password | XDG_CONFIG_HOME=$PWD/alice '%s/scripts/keelfs' %s";
        return Shell.bash(
                directory,
                cluster.environment(),
                script.formatted(System.getProperty("keelfs.root"), arguments),
                SHELL);
    }

    private static String addAlice(Cluster cluster) {
        return cluster.admin("user", "add", "alice", "--volume", "main").orThrow().strip();
    }

    private void assertDisabled(Cluster cluster) {
        Shell.Result login = asAlice(cluster, "login");
        assertTrue(login.errors().contains("is disabled"), login::toString);
        Shell.Result listing = asAlice(cluster, "ls");
        assertNotEquals(0, listing.exitCode(), listing::toString);
        assertTrue(listing.errors().contains("revoked"), listing::toString);
    }

    @Test
    void tokensLoginsAndLimitsOutliveTheirLeader() {
        try (Cluster cluster = builder().metadata(3).start(directory.resolve("run"))) {
            String token = addAlice(cluster);
            String join =
                    cluster.admin(
                                    "cluster",
                                    "invite",
                                    "--client",
                                    "--role",
                                    "reader",
                                    "--uids",
                                    "1000-1999")
                            .orThrow()
                            .strip();
            String first = cluster.servers().leader();
            cluster.kill9(first);
            asAlice(cluster, "login " + token).orThrow();
            asAlice(cluster, "ls").orThrow();
            cluster.keelfs(
                            "cluster",
                            "join",
                            join.substring(join.lastIndexOf(' ') + 1),
                            "--client",
                            "--dir",
                            directory.resolve("web").toString())
                    .orThrow();
            cluster.admin("user", "disable", "alice").orThrow();
            cluster.servers().start(first);
            cluster.servers().awaitCaughtUp();
            cluster.kill9(cluster.servers().leader());
            assertDisabled(cluster);
            String hosts = cluster.admin("host", "list").orThrow();
            assertTrue(
                    hosts.lines()
                            .anyMatch(
                                    line ->
                                            line.matches(
                                                    ".*-client1 +reader +1000-1999 +1000-1999")),
                    hosts);
        }
    }

    @Test
    void afterARestoreADisabledUserStaysDisabled() throws IOException {
        try (Cluster cluster = builder().start(directory.resolve("run"))) {
            asAlice(cluster, "login " + addAlice(cluster)).orThrow();
            String backup = directory.resolve("backup.zip").toString();
            cluster.admin("metadata", "backup", backup).orThrow();
            cluster.admin("user", "disable", "alice").orThrow();
            // The node has the revocation after a heartbeat that follows the command.
            cluster.admin("status", "--wait-nodes", "1", "--heard", "--timeout", "60").orThrow();
            cluster.stop("mount1");
            cluster.kill9("metadata1");
            // As on a new host, only the node knows of the revocation.
            Files.delete(cluster.directory().resolve("pki/metadata1.started"));
            cluster.admin("metadata", "restore", backup).orThrow();
            cluster.up();
            assertDisabled(cluster);
            assertTrue(cluster.admin("user", "list").orThrow().contains("disabled"));
            cluster.admin("user", "enable", "alice").orThrow();
            asAlice(cluster, "login").orThrow();
            asAlice(cluster, "ls").orThrow();
        }
    }
}
