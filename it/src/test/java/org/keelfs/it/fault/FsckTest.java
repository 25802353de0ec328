package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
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
import org.keelfs.metadata.log.LocalLog;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.RowRepair;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.Tables;

/** {@code keelfs fsck} on a cluster that works, that was damaged, and that has lost nodes. */
@Tag(Tags.EXTENDED)
final class FsckTest {
    private static final Duration SHELL = Duration.ofSeconds(120);
    private static final int CLEAN = 0;
    private static final int LEFT = 8;

    /**
     * Creates, writes, renames and deletes while fsck runs. The names are those of other mounts.
     */
    private static final String BUSY =
            """
            set +e
            for i in $(seq 150); do
                d=d$((i % 3)); mkdir -p $d
                head -c $((RANDOM * 9)) /dev/zero > $d/f$((i % 11))
                mv $d/f$((i % 7)) $d/$$; ln $d/$$ $d/l$((i % 5)); mv $d d9; mv d9 $d
                truncate -s $RANDOM $d/$$; rm -f $d/l$((i % 4)); [ $((i % 9)) = 0 ] && rm -rf $d
            done 2>/dev/null
            true
            """;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    Path directory;

    private String fsck(Cluster cluster, int exitCode, String... options) {
        var arguments = new ArrayList<>(List.of("fsck", "--dir", cluster.directory().toString()));
        arguments.addAll(List.of(options));
        Shell.Result result = cluster.script("keelfs", arguments, SHELL);
        assertEquals(exitCode, result.exitCode(), result::toString);
        return result.output();
    }

    @Test
    @Timeout(value = 400, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    @Tag(Tags.FAULTS)
    void aBusyClusterIsCleanAndDamageIsRepaired() {
        try (Cluster cluster =
                Cluster.builder()
                        .nodes(5)
                        .mounts(2)
                        .setting("heartbeat", "300ms")
                        .start(directory.resolve("run"))) {
            isCleanWhileProgramsRun(cluster);
            nodesCatchUp(cluster);
            repairsRows(cluster);
            opensChunksFromOneReplica(cluster);
        }
    }

    @Test
    @Timeout(value = 400, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void damagedRowsAreFoundAndRepaired() {
        try (Cluster cluster =
                Cluster.builder()
                        .nodes(1)
                        .replicas(1)
                        .setting("heartbeat", "300ms")
                        .start(directory.resolve("run"))) {
            repairsRows(cluster);
        }
    }

    private void isCleanWhileProgramsRun(Cluster cluster) {
        Background here = cluster.inBackground(BUSY, SHELL);
        Background there = cluster.inBackground("cd '" + cluster.mount(2) + "'; " + BUSY, SHELL);
        for (int i = 0; i < 3; i++) {
            // Under load a replica may miss a write, and its mount no longer repairs it.
            String found = fsck(cluster, CLEAN, "--repair");
            assertTrue(found.matches("(repaired .* has another version\\n)*clean.*\\n"), found);
        }
        here.join(SHELL).orThrow();
        there.join(SHELL).orThrow();
    }

    private void repairsRows(Cluster cluster) {
        cluster.shell("echo text > linked; echo lost > nameless; sync .", SHELL).orThrow();
        cluster.stop("metadata1");
        Path store = cluster.data("metadata1").resolve("store");
        try (var log = LocalLog.open(store, StoreBudget.SMALL, Thread::new, _ -> {})) {
            log.submit(FsckTest::damage).join();
        }
        cluster.up();
        String found = fsck(cluster, LEFT);
        assertTrue(found.contains("left link-count main:/linked: "), found);
        assertTrue(found.contains("left unreachable "), found);
        fsck(cluster, CLEAN, "--repair");
        assertEquals("clean\n", fsck(cluster, CLEAN));
        String check = "stat -c %h linked; cat lost+found/*";
        assertEquals("1\nlost\n", cluster.shell(check, SHELL).orThrow());
    }

    private static boolean damage(Tables tables) {
        InodeId root = tables.volumes().getFirst().root();
        EntryRow linked = tables.entry(root, Name.of("linked"));
        EntryRow nameless = tables.entry(root, Name.of("nameless"));
        assertNotNull(linked);
        assertNotNull(nameless);
        tables.deleteEntry(root, nameless);
        InodeRow row = tables.inode(linked.inode());
        assertNotNull(row);
        var a = row.attributes();
        return new RowRepair.Inode(row.id(), a.version(), 7, row.parent(), a.size(), 0)
                .apply(tables);
    }

    /** A node that was away, and one whose store was restored from an older copy. */
    private void nodesCatchUp(Cluster cluster) {
        cluster.shell(
                        """
                        mkdir data; for i in $(seq 40); do head -c 20000 /dev/urandom > data/$i; done
                        sync data/*
                        """,
                        SHELL)
                .orThrow();
        cluster.kill9("node3");
        // The mount that writes ends. So no mount brings the node up to date.
        cluster.shell(
                        """
                        cp -a '%s' '%s'; cd '%s'
                        for i in $(seq 40); do head -c 9000 /dev/urandom >> data/$i; done
                        sync data/*; sha256sum data/* > sums
                        """
                                .formatted(
                                        cluster.data("node3"),
                                        cluster.data("older"),
                                        cluster.mount(2)),
                        SHELL)
                .orThrow();
        cluster.stop("mount2");
        cluster.up();
        awaitCaughtUp(cluster, 1);
        cluster.kill9("node3");
        String restore = "rm -r '%1$s'; mv '%2$s' '%1$s'";
        cluster.shell(restore.formatted(cluster.data("node3"), cluster.data("older")), SHELL)
                .orThrow();
        heal(cluster, "pause");
        cluster.up();
        // It would take less than a second.
        cluster.shell("sleep 5", SHELL).orThrow();
        assertEquals(1, timesCaughtUp(cluster), "while healing is paused, nothing is copied");
        String found = fsck(cluster, LEFT);
        assertFalse(found.contains("repaired "), found);
        heal(cluster, "resume");
        awaitCaughtUp(cluster, 2);
    }

    private static void heal(Cluster cluster, String order) {
        cluster.admin("heal", order).orThrow();
    }

    private static long timesCaughtUp(Cluster cluster) {
        Pattern done = Pattern.compile("had missed writes: [0-9]{2} chunks repaired, 0 left");
        return done.matcher(cluster.log("metadata1")).results().count();
    }

    private void awaitCaughtUp(Cluster cluster, int times) {
        Cluster.await(SHELL, "a node that has caught up", () -> timesCaughtUp(cluster) == times);
        // Under load also another node may miss a write.
        String found = fsck(cluster, CLEAN, "--repair");
        assertFalse(found.contains("node3"), found);
        Cluster.await(
                SHELL, "all replicas", () -> cluster.admin("heal", "status").exitCode() == CLEAN);
    }

    private void opensChunksFromOneReplica(Cluster cluster) {
        cluster.kill9("node1");
        cluster.kill9("node2");
        String unresponsive = fsck(cluster, LEFT, "--repair", "--from-one-replica");
        assertTrue(unresponsive.contains("left unusable main:/data/"), unresponsive);
        assertTrue(!unresponsive.contains("repaired unusable"), unresponsive);
        for (String node : List.of("node1", "node2")) {
            cluster.admin("node", "remove", node, "--force").orThrow();
        }
        String left = fsck(cluster, LEFT, "--repair");
        assertTrue(left.contains("left unusable main:/data/"), left);
        String opened = fsck(cluster, CLEAN, "--repair", "--from-one-replica");
        assertTrue(opened.contains("repaired unusable main:/data/"), opened);
        assertEquals("clean\n", fsck(cluster, CLEAN));
        cluster.shell("cd '" + cluster.mount(2) + "'; sha256sum --quiet -c sums", SHELL).orThrow();
    }
}
