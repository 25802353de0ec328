package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.StoreDamage;
import org.keelfs.it.cluster.Tags;

/** A sector that no replica can read. */
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class RottenSectorTest {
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

    @ParameterizedTest
    @CsvSource({"1, 8, left lost-bytes main:/big", "3, 0, repaired under-replicated main:/big"})
    void aDeepCheckFindsWhatNobodyHasRead(int replicas, int exitCode, String finding) {
        try (Cluster cluster =
                Cluster.builder()
                        .nodes(replicas)
                        .replicas(replicas)
                        .setting("scrub", "0d")
                        .start(directory.resolve("run"))) {
            cluster.shell("head -c 2000000 /dev/urandom > big; sync big", SHELL).orThrow();
            assertEquals("clean\n", cluster.admin("fsck", "--deep").orThrow());
            StoreDamage.flipBeforeEnd(cluster.data("node1"), 100_000);

            Shell.Result deep = cluster.admin("fsck", "--deep");
            assertTrue(
                    deep.exitCode() == exitCode && deep.output().contains(finding), deep::toString);
            cluster.stop("node1");
            String said = cluster.admin("fsck", "--deep").output();
            assertTrue(said.contains("1 chunk could not be checked"), said);
        }
    }

    @Test
    void itIsNamedAndTheRestOfItsChunkMoves() {
        try (Cluster cluster = start(2, 1)) {
            Path copy = directory.resolve("copy");
            cluster.shell(
                            "head -c 2000000 /dev/urandom | tee '%s' > big; sync big"
                                    .formatted(copy),
                            SHELL)
                    .orThrow();
            cluster.stop("mount1");
            String holder =
                    StoreDamage.logBytes(cluster.data("node1")) > 2_000_000 ? "node1" : "node2";
            cluster.stop(holder);
            assertEquals(1, StoreDamage.flip(cluster.data(holder), Integer.MAX_VALUE));
            cluster.up();
            assertEquals(1, cluster.shell("cat big > /dev/null", SHELL).exitCode());
            int sector = awaitNamed(cluster);
            Cluster.await(
                    SHELL,
                    "an alert",
                    () -> cluster.log("metadata1").matches("(?s).*ALERT[^\\n]*no good copy.*"));

            cluster.admin("node", "drain", holder).orThrow();
            cluster.stop("mount1");
            cluster.admin("node", "remove", holder).orThrow();
            cluster.stop(holder);
            cluster.shell("rm -r '%s'".formatted(cluster.data(holder)), SHELL).orThrow();
            cluster.kill9(holder.equals("node1") ? "node2" : "node1");
            cluster.up();
            assertEquals(sector, awaitNamed(cluster));
            String read = "dd if=big of=/dev/null bs=4096 count=1 skip=" + sector;
            assertEquals(1, cluster.shell(read, SHELL).exitCode(), "an error, not zeros");

            String write = "dd if='%s' of=big bs=4096 count=1 skip=%d seek=%2$d conv=notrunc,fsync";
            cluster.shell((write + "; cmp big '%1$s'").formatted(copy, sector), SHELL).orThrow();
            Cluster.await(SHELL, "a clean cluster", () -> cluster.admin("fsck").exitCode() == 0);
        }
    }

    /** Returns the sector that fsck names. */
    private static int awaitNamed(Cluster cluster) {
        Cluster.await(
                Duration.ofSeconds(20),
                "a status that knows the sector",
                () -> cluster.admin("status").output().contains("no good copy"));
        assertEquals(LEFT, cluster.admin("status").exitCode());
        Shell.Result fsck = cluster.admin("fsck", "--repair");
        assertEquals(LEFT, fsck.exitCode(), fsck::toString);
        Matcher found =
                Pattern.compile("left lost-bytes main:/big: bytes (\\d+) to (\\d+) have")
                        .matcher(fsck.output());
        assertTrue(found.find(), fsck::toString);
        int first = Integer.parseInt(found.group(1));
        assertEquals(first + 4095, Integer.parseInt(found.group(2)));
        return first / 4096;
    }
}
