package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.it.cluster.Background;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.Tags;

/** Nodes that take no bytes cost no file its contents, unless a call fails for these contents. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.EXTENDED)
final class FullClusterTest {
    private static final Duration SHELL = Duration.ofSeconds(120);
    private static final String NO_SPACE = "No space left on device";

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private Cluster cluster;

    @BeforeAll
    void prepare() {
        cluster =
                Cluster.builder()
                        .nodes(1)
                        .replicas(1)
                        .mounts(2)
                        .setting("operation-timeout", "20s")
                        .prepare(directory.resolve("run"));
    }

    @BeforeEach
    void freeCapacity() {
        if (cluster.environment().remove("KEELFS_RESERVE") != null) {
            cluster.stop("node1");
        }
        cluster.up();
        Cluster.await(SHELL, "room", () -> shell("date > $A/room; sync $A/room").exitCode() == 0);
    }

    /** Starts the stopped node with a reserve that is larger than its disk. */
    private void startFull() {
        cluster.environment().put("KEELFS_RESERVE", "900000M");
        cluster.up();
        String free = "stat -f -c %a $A $B";
        Cluster.await(SHELL, "no space", () -> shell(free).orThrow().equals("0\n0\n"));
    }

    private String withMounts(String script) {
        return "A=%s; B=%s; set -e\n%s".formatted(cluster.mount(1), cluster.mount(2), script);
    }

    private Shell.Result shell(String script) {
        return Shell.bash(cluster.directory(), cluster.environment(), withMounts(script), SHELL);
    }

    private void assertNoSpace(String script) {
        Shell.Result result = shell(script);
        assertTrue(result.exitCode() != 0 && result.errors().contains(NO_SPACE), result::toString);
    }

    @Test
    void programsFailAndTheOldContentsStay() {
        shell("mkdir $A/etc; for f in a b c; do seq 5000 > $A/etc/$f; done; sync $A/etc/*")
                .orThrow();
        cluster.stop("node1");
        startFull();
        assertNoSpace("seq 5000 > source; mv source $A/etc/moved");
        shell("seq 5000 | cmp - source").orThrow();
        // bash ignores the errors of close(2).
        assertNoSpace("echo new > $A/etc/a.tmp && mv $B/etc/a.tmp $B/etc/a");
        // The mount decides the renames itself from the second change of the directory on.
        for (String file : new String[] {"a", "b", "c"}) {
            assertNoSpace("sed -i s/17/seventeen/ $A/etc/" + file);
        }
        shell("for f in a b c; do seq 5000 | cmp - $B/etc/$f; done").orThrow();
        assertEquals("0\n", shell("stat -c %s $B/etc/moved").orThrow(), "no size without bytes");
    }

    /** close(2) has answered 0, so no call can report a loss any more. */
    private void fillAfterClose(String name) {
        // For some seconds after the lack of space in the last test, close(2) would wait for the
        // node.
        cluster.stop("mount1");
        cluster.up();
        shell(
                        "mkdir $A/$d; for f in old 1 2; do seq 9 > $A/$d/$f; done; sync $A/$d/*"
                                .replace("$d", name))
                .orThrow();
        cluster.stop("node1");
        shell("seq 5000 > $A/" + name + "/new").orThrow();
        startFull();
    }

    @Test
    @Tag(Tags.FAULTS)
    void bytesOfAClosedFileWaitForRoom() {
        fillAfterClose("late");
        assertNoSpace("mv $A/late/new $A/late/old");
        assertEquals(
                137, shell("timeout -s KILL 2 cat $B/late/new || exit").exitCode(), "cat waits");
        // The job's next change of a name fails once, so that `gzip f` does not remove f.
        assertNoSpace("rm $A/late/1");
        shell("rm $A/late/1 $B/late/2; seq 9 | cmp - $B/late/old").orThrow();
        freeCapacity();
        shell("seq 5000 | cmp - $B/late/new").orThrow();
    }

    /** The server evicts a mount that makes no progress for 30 s after a recall. */
    @Test
    @Tag(Tags.FAULTS)
    void aMountThatWaitsForRoomIsNotEvicted() {
        fillAfterClose("long");
        shell("for i in 1 2; do if cat $B/long/new; then exit 1; fi; done").orThrow();
        freeCapacity();
        shell("seq 5000 | cmp - $B/long/new").orThrow();
        assertFalse(cluster.log("mount1").contains("is gone: caches"), cluster.log("mount1"));
        assertFalse(cluster.log("mount1").contains("was suspended"), cluster.log("mount1"));
    }

    @Test
    @Tag(Tags.FAULTS)
    void silentNodesFailARenameOverAFile() {
        shell(
                        "mkdir $A/non-voting; for f in 1 2 f; do seq 9 > $A/non-voting/$f; done; sync $A/non-voting/*")
                .orThrow();
        cluster.stop("node1");
        Shell.Result moved =
                shell(
                        "rm $A/non-voting/[12]; seq 99 > $A/non-voting/new; mv $A/non-voting/new $A/non-voting/f");
        assertTrue(moved.errors().contains("Input/output error"), moved::toString);
        cluster.kill9("mount1");
        cluster.up();
        shell("seq 9 | cmp - $B/non-voting/f").orThrow();
    }

    /** The writer never pauses, so the file has dirty bytes whenever its size is sent. */
    @Test
    void aKilledMountLeavesNoZerosInALog() {
        String append = "cd /; exec >> $A/log; while echo 0123456789; do sleep 0.01; done";
        try (Background _ = cluster.inBackground(withMounts(append), SHELL)) {
            // The size leaves after 5 s, and within one more second.
            shell("sleep 8").orThrow();
            cluster.kill9("mount1");
        }
        cluster.up();
        assertEquals("", shell("tr -d '0-9\\n' < $B/log | head -c 10 | cat -v").orThrow());
    }

    /** The first change makes a copy of the chunk, and readers need that copy from then on. */
    @Test
    @Tag(Tags.FAULTS)
    void aHoleInASharedChunkLeavesTheFileReadable() {
        shell(
                        "seq 3000000 > image; cp image $A/image; cp $A/image $A/clone; sync $A/image $A/clone")
                .orThrow();
        cluster.stop("node1");
        startFull();
        shell("fallocate --punch-hole -o 0 -l 4096 $A/clone").orThrow();
        shell("cmp image $B/image; cmp -i 4096 image $B/clone").orThrow();
    }

    @Test
    @Tag(Tags.FAULTS)
    void aFormerCloneCanBeTruncatedAndRemoved() {
        shell(
                        "seq 3000000 > first; cp first $A/first; cp $A/first $A/last; cp $A/first $A/other;"
                                + " rm $A/first; sync $A/last $A/other")
                .orThrow();
        cluster.stop("node1");
        startFull();
        assertTruncatesTo("last", 2_000_001);
        assertTruncatesTo("last", 1 << 20);

        cluster.stop("node1");
        cluster.environment().put("KEELFS_RESERVE", "16000G");
        cluster.up();
        assertTruncatesTo("other", 1_000_001);
        shell("truncate -s 0 $A/last; test ! -s $B/last; rm $A/last").orThrow();

        freeCapacity();
        shell("truncate -s 1000001 first; truncate -s 2M first $B/other; cmp first $A/other")
                .orThrow();
    }

    private void assertTruncatesTo(String name, int size) {
        shell(
                        "truncate -s %2$d $A/%1$s; sync $A/%1$s; head -c %2$d first | cmp - $B/%1$s"
                                .formatted(name, size))
                .orThrow();
    }

    @Test
    @Tag(Tags.FAULTS)
    void aWriteIntoAFrozenChunkFailsAndReadersGoOn() {
        shell("seq 3000000 > base; cp base $A/base; cp $A/base $A/written; sync $A/base $A/written")
                .orThrow();
        cluster.stop("node1");
        // Not even the reserve has room for a copy.
        cluster.environment().put("KEELFS_RESERVE", "16000G");
        cluster.up();

        assertNoSpace("dd if=/dev/zero of=$A/written bs=4k count=1 conv=notrunc");
        shell("cmp base $A/written; cmp base $B/written; cmp base $B/base").orThrow();
    }

    @Test
    @Tag(Tags.FAULTS)
    void readersGoOnWhenAnFsyncHasFailed() {
        shell("seq 5000 | tee plain > $A/plain; sync $A/plain").orThrow();
        cluster.stop("node1");
        startFull();

        assertNoSpace("dd if=/dev/zero of=$A/plain bs=4k count=1 conv=notrunc,fsync");
        shell("cmp plain $B/plain").orThrow();
    }
}
