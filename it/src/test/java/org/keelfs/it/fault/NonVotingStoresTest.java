package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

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

/** R12: stores that are older copies of themselves, and no majority beside them. */
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class NonVotingStoresTest {
    private static final Duration SHELL = Duration.ofSeconds(60);
    private static final int LEFT = 8;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    private Cluster start(int nodes, int replicas) {
        return Cluster.builder()
                .nodes(nodes)
                .replicas(replicas)
                .setting("heartbeat", "300ms")
                .setting("operation-timeout", "4s")
                .start(directory.resolve("run"));
    }

    /** Stops the mount and the nodes, runs the script beside each store, and starts all again. */
    private static void changeStores(Cluster cluster, String script, String... nodes) {
        cluster.stop("mount1");
        for (String node : nodes) {
            cluster.stop(node);
            String all =
                    "cd '%s'; n=%s; %s".formatted(cluster.data(node).getParent(), node, script);
            cluster.shell(all, SHELL).orThrow();
        }
        cluster.up();
    }

    @Test
    void currentReplicasVoteAgainAndFsckTakesTheBestOfTheOthers() {
        try (Cluster cluster = start(3, 3)) {
            cluster.shell(
                            "head -c 3000000 /dev/urandom > big; sha256sum big > sum; echo old > changed; sync *",
                            SHELL)
                    .orThrow();
            changeStores(cluster, "cp -a $n $n.older", "node1", "node2", "node3");
            cluster.shell("echo new | dd of=changed conv=notrunc,fsync", SHELL).orThrow();
            changeStores(cluster, "rm -r $n; mv $n.older $n", "node1", "node2", "node3");

            Cluster.await(
                    SHELL,
                    "files that were not changed since the copy",
                    () -> cluster.shell("sha256sum --quiet -c sum", SHELL).exitCode() == 0);
            Shell.Result left = cluster.admin("fsck", "--repair");
            assertEquals(LEFT, left.exitCode(), left::toString);
            assertTrue(left.output().contains("left unusable main:/changed: "), left::toString);
            String status = cluster.admin("status").output();
            assertTrue(status.contains("--from-one-replica"), status);
            String kept = cluster.admin("node", "remove", "node1").errors();
            assertTrue(kept.contains(", 1 chunk could not be used"), kept);

            String opened = cluster.admin("fsck", "--repair", "--from-one-replica").orThrow();
            assertTrue(
                    opened.matches("repaired unusable main:/changed: .* may be older\\nclean.*\\n"),
                    opened);
            assertEquals("old\n", cluster.shell("cat changed", SHELL).orThrow());
        }
    }

    @Test
    void theNewerStoreVotesAgainAfterAStartOnAnOlderCopy() {
        try (Cluster cluster = start(1, 1)) {
            // So only the store's own vote can bring the file back.
            cluster.admin("heal", "pause").orThrow();
            cluster.shell("echo old > changed; sync changed", SHELL).orThrow();
            changeStores(cluster, "cp -a $n older", "node1");
            cluster.shell("echo new | dd of=changed conv=notrunc,fsync", SHELL).orThrow();
            changeStores(cluster, "mv $n newer; mv older $n", "node1");
            cluster.shell("echo text > meanwhile; sync meanwhile", SHELL).orThrow();
            changeStores(cluster, "mv $n older; mv newer $n", "node1");

            assertEquals("new\n", cluster.shell("cat changed", SHELL).orThrow());
            // This store never had the file. It must not answer with zeros.
            Shell.Result read = cluster.shell("cat meanwhile", SHELL);
            assertTrue(read.errors().contains("Input/output error"), read::toString);
        }
    }
}
