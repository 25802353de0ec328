package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Background;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.Tags;

/** The directory of the metadata server is replaced by an older copy. */
@Tag(Tags.FAULTS)
@Timeout(value = 400, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
final class RestoreTest {
    private static final Duration SHELL = Duration.ofSeconds(120);
    private static final String SERVER = "metadata1";
    private static final int UNHEALTHY = 8;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    private static Cluster.Builder builder() {
        return Cluster.builder().setting("heartbeat", "500ms").setting("operation-timeout", "15s");
    }

    /** Writes and syncs files. Their checksums are kept outside of the cluster. */
    private void write(Cluster cluster, String name) {
        String script =
                """
                mkdir %1$s; for i in $(seq 12); do head -c 20000 /dev/urandom > %1$s/$i; done
                sync %1$s/*; sha256sum %1$s/* > '%2$s'
                """;
        cluster.shell(script.formatted(name, directory.resolve(name)), SHELL).orThrow();
    }

    /** Reads with a new mount, whose caches are empty. */
    private void check(Cluster cluster, String... names) {
        cluster.stop("mount1");
        cluster.up();
        for (String name : names) {
            cluster.shell("sha256sum --quiet -c '" + directory.resolve(name) + "'", SHELL)
                    .orThrow();
        }
    }

    private void bash(Cluster cluster, String script) {
        Shell.bash(directory, cluster.environment(), script, SHELL).orThrow();
    }

    private void copy(Cluster cluster, String name) {
        bash(cluster, "cp -a '%s' %s".formatted(cluster.data(SERVER), name));
    }

    private void restore(Cluster cluster, String name) {
        bash(cluster, "rm -r '%1$s'; cp -a %2$s '%1$s'".formatted(cluster.data(SERVER), name));
        cluster.up();
    }

    private static void assertSaysRestored(Shell.Result result) {
        assertEquals(UNHEALTHY, result.exitCode(), result::toString);
        assertTrue(result.output().contains("older copy"), result::toString);
    }

    @Test
    void oneCopyIsRestoredTwice() throws IOException {
        try (Cluster cluster = builder().start(directory.resolve("run"))) {
            write(cluster, "old");
            String pki = cluster.directory().resolve("pki").toString();
            cluster.keelfs("pki", "issue", "--pki", pki, "thief=admin").orThrow();
            String admin = Files.readString(cluster.config("admin"));
            Path thief = directory.resolve("thief.yaml");
            Files.writeString(thief, admin.replaceAll("admin\\.(crt|key)", "thief.$1"));
            cluster.stop("mount1");
            cluster.stop(SERVER);
            copy(cluster, "copy");
            cluster.up();
            cluster.admin("cluster", "revoke", "thief").orThrow();
            write(cluster, "lost");

            for (String name : List.of("first", "second")) {
                cluster.stop("mount1");
                cluster.stop(SERVER);
                restore(cluster, "copy");
                write(cluster, name);
                check(cluster, "old", name);
                assertSaysRestored(cluster.admin("status"));
                var stolen = cluster.keelfs("node", "list", "--config", thief.toString());
                assertNotEquals(0, stolen.exitCode(), stolen::toString);
            }
            assertSaysRestored(cluster.admin("fsck"));
            cluster.admin("fsck", "--repair").orThrow();
            Cluster.await(SHELL, "health", () -> cluster.admin("status").exitCode() == 0);
        }
    }

    /** The first search finds each chunk on one node. Two later nodes have the majority. */
    @Test
    void nodesThatTheCopyDoesNotKnowStartLate() {
        try (Cluster cluster = builder().start(directory.resolve("run"))) {
            write(cluster, "old");
            cluster.stop("mount1");
            cluster.stop(SERVER);
            copy(cluster, "copy");
            String run = cluster.directory().toString();
            cluster.script("up", List.of("--dir", run, "--nodes", "5"), SHELL).orThrow();
            cluster.admin("node", "drain", "node1").orThrow();
            cluster.admin("node", "drain", "node2").orThrow();
            cluster.stop("mount1");
            cluster.stop(SERVER);
            List<String> late = List.of("node4", "node5");
            late.forEach(cluster::pause);
            bash(cluster, "rm -r '%1$s'; cp -a copy '%1$s'".formatted(cluster.data(SERVER)));
            Background starting = cluster.upInBackground();
            Cluster.await(
                    SHELL,
                    "a search without the late nodes",
                    () -> cluster.admin("fsck").output().contains("copy are off (2)"));

            late.forEach(cluster::resume);
            var _ = starting.join(SHELL);
            Cluster.await(
                    SHELL,
                    "the late nodes",
                    () -> !cluster.admin("fsck").output().contains("copy are off"));
            cluster.admin("fsck", "--repair").orThrow();
            check(cluster, "old");
        }
    }

    /** With one replica, each chunk is only on a node that the copy does not know. */
    @Test
    void aCopyOfARunningServerKnowsNeitherTheNodeNorTheDeletion() {
        try (Cluster cluster = builder().nodes(1).replicas(1).start(directory.resolve("run"))) {
            write(cluster, "old");
            write(cluster, "deleted");
            cluster.pause(SERVER); // As a snapshot of its file system.
            copy(cluster, "copy");
            cluster.resume(SERVER);
            cluster.shell("rm -r deleted; sync .", SHELL).orThrow();
            String run = cluster.directory().toString();
            cluster.script("up", List.of("--dir", run, "--nodes", "2"), SHELL).orThrow();
            cluster.admin("node", "drain", "node1").orThrow();
            write(cluster, "later");

            cluster.kill9(SERVER); // The mount and the nodes go on.
            copy(cluster, "newest");
            restore(cluster, "copy");
            Cluster.await(
                    SHELL,
                    "a mount that shows the copy",
                    () -> cluster.shell("ls deleted && ! ls later", SHELL).exitCode() == 0);
            write(cluster, "new");
            check(cluster, "old", "new");
            var read = cluster.shell("cat deleted/1 2>&1 >/dev/null", SHELL);
            assertTrue(read.output().contains("Input/output error"), read::toString);

            // Nothing was deleted, although each node has reported its chunks.
            cluster.stop(SERVER);
            restore(cluster, "newest");
            check(cluster, "old", "later");

            cluster.stop(SERVER);
            restore(cluster, "copy");
            var repaired = cluster.admin("fsck", "--repair");
            assertTrue(repaired.output().contains("left lost main:/deleted/1"), repaired::toString);
            check(cluster, "old");
            cluster.shell("rm -r deleted; sync .", SHELL).orThrow();
            Cluster.await(SHELL, "a clean fsck", () -> cluster.admin("fsck").exitCode() == 0);
        }
    }
}
