package org.keelfs.it.fault;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.awaitility.core.ConditionTimeoutException;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.client.activity.MountInspector;
import org.keelfs.client.activity.MountInspector.ProcessActivity;
import org.keelfs.client.activity.MountInspector.Wait;
import org.keelfs.fuse.kernel.MountQuestions;
import org.keelfs.it.cluster.Background;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Shell;
import org.keelfs.it.cluster.Tags;

/** A program hangs on a mount: one command says why. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 200, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.EXTENDED)
final class ExplainedWaitsTest {
    private static final Duration SHELL = Duration.ofSeconds(60);
    private static final Duration SOON = Duration.ofSeconds(20);

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    @AutoClose private Cluster cluster;

    @BeforeAll
    void start() {
        cluster =
                Cluster.builder()
                        .mounts(2)
                        // A paused mount must keep its lease while the test looks.
                        .termMs(30_000)
                        .setting("renew", "500ms")
                        .start(directory.resolve("run"));
    }

    /** Asks the first mount which programs hang on it. */
    private List<Wait> waits() {
        try {
            String answer = MountQuestions.ask(cluster.mount(1), MountInspector.WAITS);
            return List.of(new ObjectMapper().readValue(answer, Wait[].class));
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    /** The kernel sends RELEASE in the background, after close(2) has returned. */
    private void assertNoProgramWaits() {
        assertEquals(
                List.of(),
                waits().stream().filter(wait -> !wait.operation().equals("release")).toList());
        Cluster.await(SOON, "the last release", () -> waits().isEmpty());
    }

    private void awaitReason(String operation, String path, String reason) {
        var last = new AtomicReference<List<Wait>>(List.of());
        try {
            Cluster.await(
                    SOON,
                    operation + " of " + path + " waits for " + reason,
                    () -> {
                        last.set(waits());
                        return last.get().stream()
                                .anyMatch(
                                        wait ->
                                                wait.operation().equals(operation)
                                                        && wait.path().equals(path)
                                                        && wait.waitsFor().contains(reason));
                    });
        } catch (ConditionTimeoutException e) {
            throw new AssertionError("the mount says " + last, e);
        }
    }

    @Test
    void storageNodesThatStandStill() throws InterruptedException {
        Background writer;
        cluster.pause("node1");
        cluster.pause("node2");
        try {
            writer = cluster.inBackground("echo 1 > slow; sync slow", SHELL);
            awaitReason("fsync", "/slow", "storage nodes: ");
            String shown = cluster.keelfs("waits", cluster.mount(1).toString()).orThrow();
            assertTrue(shown.contains("(sync): fsync of " + cluster.mount(1) + "/slow"));
            Cluster.await(
                    SOON,
                    "the log has it",
                    () -> cluster.log("mount1").contains("for storage nodes: "));
        } finally {
            cluster.resume("node1");
            cluster.resume("node2");
        }
        writer.join(SHELL).orThrow();
        assertNoProgramWaits();
    }

    /** Another thread asks, because the answer leaves out the calls of the asking thread. */
    @Test
    void aCallThatHasReturnedIsNoWait() {
        String script =
                """
                python3 - <<'END'
                import concurrent.futures, os
                other = concurrent.futures.ThreadPoolExecutor(1)
                file = os.open("returned", os.O_CREAT | os.O_WRONLY)
                for _ in range(200):
                    os.write(file, b"x")
                    os.fsync(file)
                    waits = other.submit(os.getxattr, ".", "system.keelfs.waits").result()
                    if b"fsync" in waits:
                        print(waits)
                END
                """;
        assertEquals("", cluster.shell(script, SHELL).orThrow());
    }

    /** The kernel tells the mount of no signal here. The read itself would fail after a minute. */
    @Test
    void aDirectReaderCanBeKilled() {
        String write = "cd '%s'; head -c 4096 /dev/urandom > direct; sync direct";
        cluster.shell(write.formatted(cluster.mount(2)), SHELL).orThrow();
        // One current replica would be enough for the read (R13).
        List<String> nodes = List.of("node1", "node2", "node3");
        nodes.forEach(cluster::pause);
        try {
            String read = "timeout 2 dd if=direct of=/dev/null bs=4k iflag=direct || echo $?";
            assertEquals("124\n", cluster.shell(read, SOON).orThrow());
        } finally {
            nodes.forEach(cluster::resume);
        }
    }

    @Test
    void aMountThatStandsStillWithALease() throws Exception {
        Files.writeString(cluster.mount(2).resolve("written"), "there");
        Background reader;
        cluster.pause("mount2");
        try {
            reader = cluster.inBackground("cat written", SHELL);
            awaitReason("lookup", "/written", "the lease of ");
            awaitReason("lookup", "/written", cluster.mount(2).toString());
            Cluster.await(
                    SOON,
                    "top shows it",
                    () -> cluster.admin("top").output().contains("for the lease of "));
        } finally {
            cluster.resume("mount2");
        }
        assertEquals("there", reader.join(SHELL).orThrow());
    }

    /**
     * The holder reports its lock. A probe could meet the lock of a program that has just ended.
     */
    private Background holdLock(Path file, String name) {
        Path held = directory.resolve(name);
        String script = "exec flock '%s' sh -c 'touch \"$0\"; exec sleep 60' '%s'";
        Background holder = cluster.inBackground(script.formatted(file, held), SHELL);
        Cluster.await(SOON, "the lock " + name, () -> Files.exists(held));
        return holder;
    }

    @Test
    void aLockOfAnotherProgram() throws Exception {
        Path file = Files.createFile(cluster.mount(1).resolve("locked"));
        Background here = holdLock(file, "here");
        Background second = cluster.inBackground("flock locked true", SHELL);
        awaitReason("lock", "/locked", "(flock) on this host");
        here.close();
        second.join(SHELL).orThrow();
        Background other = holdLock(cluster.mount(2).resolve(file.getFileName()), "elsewhere");
        Background third = cluster.inBackground("flock locked true", SHELL);
        awaitReason("lock", "/locked", ":" + cluster.mount(2));
        other.close();
        third.join(SHELL).orThrow();
    }

    @Test
    void theMetadataServer() throws InterruptedException {
        Background maker;
        cluster.pause("metadata1");
        try {
            maker = cluster.inBackground("mkdir made; sync made", SHELL);
            // Which call waits depends on what the kernel still knows of the directory.
            Cluster.await(
                    SOON,
                    "a call waits for the metadata server",
                    () ->
                            waits().stream()
                                    .anyMatch(
                                            wait ->
                                                    wait.waitsFor()
                                                            .startsWith("the metadata server at")));
        } finally {
            cluster.resume("metadata1");
        }
        maker.join(SHELL).orThrow();
    }

    @Test
    void programsThatHaveEndedAreOneLine() throws Exception {
        cluster.shell("for i in $(seq 20); do sh -c 'date > short; cat short'; done", SHELL)
                .orThrow();
        String answer = MountQuestions.ask(cluster.mount(1), MountInspector.PROCESSES);
        List<ProcessActivity> uses =
                List.of(new ObjectMapper().readValue(answer, ProcessActivity[].class));
        assertEquals(1, uses.stream().filter(use -> use.pid() == 0).count(), uses::toString);
        cluster.keelfs("top", cluster.mount(1).toString()).orThrow();
    }

    @Test
    void aUserSeesOnlyTheirOwnProcesses() {
        String script =
                """
                date > by-root
                setpriv --reuid=65534 --regid=65534 --clear-groups bash -c \\
                    'read -r < by-root; getfattr --only-values -n system.keelfs.processes .; echo "own $$"'
                echo "other $$"
                """;
        String[] seen = cluster.shell(script, SHELL).orThrow().split("own |\nother |\n");
        assertTrue(seen[0].contains("\"pid\":" + seen[1] + ","), seen[0]);
        assertFalse(seen[0].contains("\"pid\":" + seen[2] + ","), seen[0]);
    }

    /** Nothing hangs when the disks are full: the program gets an error. */
    @Test
    @Tag(Tags.FAULTS)
    void fullDisks() {
        List<String> nodes = List.of("node1", "node2", "node3");
        cluster.environment().put("KEELFS_RESERVE", "900000M");
        try {
            nodes.forEach(cluster::stop);
            cluster.up();
            Shell.Result write =
                    cluster.shell("timeout 20 dd if=/dev/zero of=full bs=1M count=300", SHELL);
            assertTrue(write.errors().contains("No space left on device"), write::toString);
            assertNoProgramWaits();
            cluster.shell("rm full", SHELL).orThrow();
        } finally {
            cluster.environment().remove("KEELFS_RESERVE");
            nodes.forEach(cluster::stop);
            cluster.up();
        }
        cluster.shell("echo there is room > room; sync room", SHELL).orThrow();
    }
}
