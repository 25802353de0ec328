package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertEquals;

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

/**
 * A copy by reference whose writer died before the copy was recorded OPEN (decision 0070). Its
 * replicas and those of its origin move to other nodes like all others.
 */
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class HealedCopyTest {
    private static final Duration SHELL = Duration.ofSeconds(60);

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @Test
    void aCopyThatNobodyOpenedIsNotLeftOnItsOldNodes() {
        try (Cluster cluster =
                Cluster.builder()
                        .nodes(5)
                        .mounts(2)
                        .setting("heartbeat", "300ms")
                        .start(directory.resolve("run"))) {
            loseTheOldNodes(cluster);
        }
    }

    /** Rule R11: what an evicted mount could still write is fenced before a file gives it up. */
    @Test
    void aCopyThatNobodyOpenedKeepsItsBytesWhenItIsFenced() {
        try (Cluster cluster =
                Cluster.builder()
                        .mounts(2)
                        .termMs(4_000)
                        .setting("lease-margin", "1s")
                        .setting("renew", "500ms")
                        .setting("heartbeat", "300ms")
                        .start(directory.resolve("fenced"))) {
            cluster.shell(
                            "head -c 20000000 /dev/urandom > file; sync .; cp file copy; ln copy second; sync .",
                            SHELL)
                    .orThrow();
            List<String> nodes = List.of("node1", "node2", "node3");
            nodes.forEach(cluster::pause);
            beginToWrite(cluster, 2);
            cluster.pause("mount2");
            nodes.forEach(cluster::kill9);
            cluster.up();
            try {
                cluster.shell("rm second; sync .; cmp file copy", SHELL).orThrow();
            } finally {
                cluster.resume("mount2");
            }
        }
    }

    /** The copy is recorded, and its seal finds no majority. */
    private static void beginToWrite(Cluster cluster, int mount) {
        // A smaller write would first have to read the rest of its sector, and no node answers.
        String write = "head -c 4096 /dev/zero | dd of='%s/copy' bs=4096 conv=notrunc,fsync";
        var _ = cluster.inBackground(write.formatted(cluster.mount(mount)), SHELL);
        Cluster.await(SHELL, "a chunk for the copy", () -> chunks(cluster) == 2);
    }

    private static void loseTheOldNodes(Cluster cluster) {
        cluster.kill9("node4");
        cluster.kill9("node5");
        // The others are the ones that the server knows to be alive.
        Cluster.await(SHELL, "two silent nodes", () -> silentNodes(cluster) == 2);
        cluster.shell("head -c 20000000 /dev/urandom > file; sync .; cp file copy; sync .", SHELL)
                .orThrow();
        assertEquals(1, chunks(cluster), "both files have the same chunk");

        cluster.pause("node1");
        cluster.pause("node2");
        beginToWrite(cluster, 1);
        cluster.kill9("mount1");
        cluster.resume("node1");
        cluster.resume("node2");
        cluster.up();

        for (String node : new String[] {"node1", "node2"}) {
            cluster.admin("node", "drain", node).orThrow();
            cluster.kill9(node);
        }
        // Whether the write got through does not matter.
        String compare = "cd '%s' && cmp <(tail -c +4097 file) <(tail -c +4097 copy)";
        cluster.shell(compare.formatted(cluster.mount(2)), SHELL).orThrow();
    }

    private static Shell.Result status(Cluster cluster) {
        return cluster.admin("status");
    }

    private static long silentNodes(Cluster cluster) {
        return cluster.admin("node", "list")
                .output()
                .lines()
                .filter(line -> line.contains(" down "))
                .count();
    }

    private static long chunks(Cluster cluster) {
        String output = status(cluster).output();
        return Long.parseLong(output.replaceAll("(?s).*\\bchunks (\\d+),.*", "$1"));
    }
}
