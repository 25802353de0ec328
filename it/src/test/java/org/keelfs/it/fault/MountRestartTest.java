package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A mount that was killed comes back with the identity that it had. */
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.FAULTS)
final class MountRestartTest {
    private static final Logger LOG = LoggerFactory.getLogger(MountRestartTest.class);
    private static final Duration SHELL = Duration.ofSeconds(60);

    /** Far longer than anything here takes: who waited for it would be found. */
    private static final int TERM_MS = 200_000;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @Test
    void aKilledMountRestartsWithoutWaitingForItsOldLeases() throws IOException {
        try (Cluster cluster =
                Cluster.builder().mounts(2).termMs(TERM_MS).start(directory.resolve("run"))) {
            String variables = "A=%s\nB=%s\n".formatted(cluster.mount(1), cluster.mount(2));
            cluster.shell(
                            variables
                                    + "mkdir $A/d; echo synced > $A/d/f; sync $A/d/f; echo more >> $A/d/f",
                            SHELL)
                    .orThrow();
            long killedNs = System.nanoTime();
            cluster.kill9("mount1");
            cluster.up();
            long upNs = System.nanoTime();
            // What was not synced may be there or not; what was is.
            String seen =
                    cluster.shell(
                                    variables
                                            + "head -n 1 $A/d/f; echo new > $B/d/f; cat $A/d/f;"
                                            + " touch $A/d/g; ls $B/d",
                                    SHELL)
                            .orThrow();
            long endNs = System.nanoTime();
            assertEquals("synced\nnew\nf\ng\n", seen);
            LOG.info(
                    "A killed mount was back after {} ms, its files in use after {} ms more",
                    (upNs - killedNs) / 1_000_000,
                    (endNs - upNs) / 1_000_000);
            assertTrue(
                    (endNs - killedNs) / 1_000_000 < TERM_MS / 2, "the old lease was waited for");
            assertTrue(
                    cluster.log("metadata1").contains("its mount has started again"),
                    "the eviction of the predecessor in the log");
            aCopyOfALivingMountTakesAnIdentityOfItsOwn(cluster, variables);
        }
    }

    @Test
    void aMountThatAContainerHasCopiedEndsInOrder() throws IOException {
        try (Cluster cluster =
                Cluster.builder().nodes(1).replicas(1).start(directory.resolve("copied"))) {
            // The shell waits for the end of its input, and drops the mounts of other tests.
            String keep =
                    "findmnt -lno TARGET -t fuse.keelfs,fuseblk.keelfs | grep -vxF \"$0\" | xargs -rd '\\n' umount -cl; echo; read";
            Process container =
                    new ProcessBuilder(
                                    "unshare",
                                    "--mount",
                                    "bash",
                                    "-c",
                                    keep,
                                    cluster.mount().toString())
                            .start();
            try (var _ = container.getOutputStream()) {
                assertEquals('\n', container.getInputStream().read());
                cluster.shell("echo unsynced > f", SHELL).orThrow();
                cluster.stop("mount1");
            }
            String log = cluster.log("mount1");
            assertTrue(log.contains("Another mount namespace"), log);
            assertFalse(log.contains("Gave up"), log);
            cluster.up();
            assertEquals("unsynced\n", cluster.shell("cat f", SHELL).orThrow());
        }
    }

    /** As two hosts have it that were cloned from one image. */
    private static void aCopyOfALivingMountTakesAnIdentityOfItsOwn(
            Cluster cluster, String variables) throws IOException {
        Path original = cluster.data("mount1").resolve("mount.id");
        Path copy = cluster.data("mount2").resolve("mount.id");
        cluster.stop("mount2");
        Files.copy(original, copy, StandardCopyOption.REPLACE_EXISTING);
        int before = cluster.log("metadata1").length();
        cluster.shell(variables + "echo kept > $A/d/own", SHELL).orThrow();
        cluster.up();
        assertNotEquals(Files.readString(original), Files.readString(copy));
        assertEquals("kept\n", cluster.shell(variables + "cat $B/d/own", SHELL).orThrow());
        String said = cluster.log("metadata1").substring(before);
        assertTrue(said.contains("has the same mount identity and is alive"), said);
        assertFalse(said.contains("its mount has started again"), said);
    }
}
