package org.keelfs.it.pack;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.FsException;
import org.keelfs.client.pack.PackOptions;
import org.keelfs.client.pack.PackResult;
import org.keelfs.client.pack.PackResult.Fate;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.StoreDamage;
import org.keelfs.it.cluster.Tags;
import org.keelfs.model.DiskClass;
import org.keelfs.wire.proto.SnapshotProto.SnapshotValue;

/** Programs on a mount use packed files, and compare them with twins on the local disk. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.COMMANDS)
final class PackedFileTest {
    private static final Duration SHELL = Duration.ofSeconds(120);
    private static final PackOptions LZ4 = PackHost.options("4+2", true, false);

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    private Cluster cluster;
    private PackHost host;

    @BeforeAll
    void start() {
        cluster =
                Cluster.builder()
                        .nodes(6)
                        .setting("capability", "4s")
                        .start(directory.resolve("run"));
        cluster.environment().put("TWINS", directory.toString());
        host = new PackHost(cluster, "packer");
    }

    @AfterAll
    void stop() {
        try (Cluster _ = cluster;
                PackHost _ = host) {
            // Closes what has started.
        }
    }

    private String sh(String script) {
        return cluster.shell("set -e; " + script, SHELL).orThrow();
    }

    /** Runs commands in the mount and among the twins. */
    private void both(String script) {
        sh(script + "; cd $TWINS; " + script);
    }

    /** Text, random bytes, a hole, and an end inside a sector. */
    private void create(String name, int randomMib) {
        sh(
                "cd $TWINS; seq 400000 > $0; head -c %dM /dev/urandom >> $0; truncate -s +2M $0; seq 999 >> $0"
                        .formatted(randomMib)
                        .replace("$0", name));
        // The mount would keep its own writes in its cache, and read no pack.
        cluster.admin("put", directory.resolve(name).toString(), name).orThrow();
    }

    /** Compares in the mount, and in a client without a cache. */
    private void assertSame(String name) {
        sh("cmp %s $TWINS/%s".formatted(name, name));
        cluster.admin("get", name, directory.resolve("got").toString()).orThrow();
        sh("cmp $TWINS/got $TWINS/" + name);
    }

    private List<Fate> pack(String name, PackOptions options) {
        return host.pack(name, options).stream().map(PackResult::fate).toList();
    }

    @Test
    void packingChangesNothingThatProgramsSee() {
        create("seen", 64);
        String facts =
                "stat -c '%s %b %Y %Z' seen; python3 -c 'import os; f=os.open(\"seen\",0); h=os.lseek(f,0,os.SEEK_HOLE); print(h, os.lseek(f,h,os.SEEK_DATA))'";
        String before = sh(facts);
        assertEquals(List.of(Fate.PACKED, Fate.PACKED), pack("seen", LZ4));
        assertEquals(List.of(Fate.ALREADY_PACKED, Fate.ALREADY_PACKED), pack("seen", LZ4));
        assertEquals(List.of(), host.places("seen", 0).replicas());
        assertSame("seen");
        assertEquals(before, sh(facts));
    }

    @Test
    void aPackedFileIsWrittenPunchedTruncatedAndPackedAgain() {
        create("changed", 3);
        pack("changed", LZ4);
        long blocks = Long.parseLong(sh("stat -c %b changed").strip());
        both(
                "printf over | dd of=changed bs=1 seek=70000 conv=notrunc,fsync status=none; fallocate -p -o 1M -l 64K changed; sync changed");
        assertEquals(blocks - 128 + "\n", sh("stat -c %b changed"));
        assertSame("changed");
        assertEquals(List.of(Fate.PACKED), pack("changed", PackHost.options("xor", false, false)));
        both("truncate -s 2000001 changed; truncate -s 4M changed; echo end >> changed");
        assertSame("changed");
        assertEquals(List.of(Fate.PACKED), pack("changed", LZ4));
        assertSame("changed");
    }

    @Test
    void clonesAndEqualFilesShareAPackUntilOneIsWritten() {
        create("first", 20);
        both("cp first clone");
        sh("cp $TWINS/first $TWINS/equal");
        cluster.admin("put", directory.resolve("equal").toString(), "equal").orThrow();
        PackOptions dedup = PackHost.options("4+2", false, true);
        assertEquals(List.of(Fate.PACKED), pack("first", dedup));
        assertEquals(List.of(Fate.DEDUPLICATED), pack("equal", dedup));
        both(
                "cp first later; printf one | dd of=later conv=notrunc status=none; cp later last; printf two | dd of=last seek=99 conv=notrunc status=none; rm first");
        for (String name : List.of("clone", "equal", "later", "last")) {
            assertSame(name);
        }
    }

    @Test
    void snapshotsKeepAFileThatIsPackedWrittenAndRemoved() {
        create("past", 1);
        sh("cp $TWINS/past $TWINS/past.0");
        SnapshotValue replicas = host.snapshots().create("replicas").getSnapshot();
        assertEquals(List.of(Fate.PACKED), pack("past", LZ4));
        SnapshotValue packed = host.snapshots().create("packed").getSnapshot();
        both(
                "printf over | dd of=past bs=1 seek=70000 conv=notrunc,fsync status=none; cp past past.1");
        SnapshotValue written = host.snapshots().create("written").getSnapshot();
        both("printf again | dd of=past bs=1 seek=90000 conv=notrunc,fsync status=none");
        assertEquals(List.of(Fate.PACKED), pack("past", LZ4));
        assertSame("past");
        sh("rm past past.1; cmp $TWINS/past.0 .snapshots/packed/past");
        host.snapshots().delete(packed);
        sh("cmp $TWINS/past.0 .snapshots/replicas/past; cmp $TWINS/past.1 .snapshots/written/past");
        host.snapshots().delete(replicas);
        host.snapshots().delete(written);
        Cluster.await(
                SHELL, "the deletion", () -> host.snapshots().list(false).getSnapshotsCount() == 0);
    }

    @Test
    void aFileIsReadWithTwoNodesDead() {
        create("degraded", 5);
        pack("degraded", LZ4);
        List<String> nodes = host.places("degraded", 0).fragmentNodes();
        assertSmallRead(900);
        try {
            cluster.kill9(nodes.get(0));
            cluster.kill9(nodes.get(2));
            assertSmallRead(300);
            assertSame("degraded");
            assertTrue(cluster.log("mount1").contains("rebuilt from parity"));
            FsException refused =
                    assertThrows(
                            FsException.class,
                            () -> host.packer().requireNodes(LZ4.code(), DiskClass.NONE));
            assertEquals(
                    "parity 4+2 needs 6 storage nodes on 3 hosts, at most 2 on each host; alive: 4 nodes on 4 hosts",
                    refused.getMessage());
        } finally {
            cluster.up();
        }
    }

    private void assertSmallRead(int sector) {
        double before = StoreDamage.metric(cluster, "mount1", "keelfs_rpc_bytes");
        sh(
                "dd if=degraded bs=4K skip=%d count=1 iflag=direct status=none | cmp -n 4096 - $TWINS/degraded 0 %d"
                        .formatted(sector, sector * 4096));
        double moved = StoreDamage.metric(cluster, "mount1", "keelfs_rpc_bytes") - before;
        assertTrue(moved > 4096 && moved < 300_000, moved + " bytes");
    }
}
