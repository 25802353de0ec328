package org.keelfs.it.posix;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.lang.Thread.State;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Created;
import org.keelfs.fuse.kernel.KernelMount;
import org.keelfs.fuse.kernel.MountException;
import org.keelfs.fuse.kernel.MountOptions;
import org.keelfs.fuse.kernel.MountPoint;
import org.keelfs.it.bench.MemoryFileSystem;
import org.keelfs.it.bench.MemoryMount;
import org.keelfs.it.cluster.Tags;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/** The adapter of the kernel protocol over a file system that answers at once. */
@Tag(Tags.EXTENDED)
class KernelAdapterTest extends AdapterContract {
    private static final Duration SOON = Duration.ofSeconds(60);
    private static final Call CALL = new Call(Caller.ROOT, 0, 0, true);
    private static final MountOptions OPTIONS = MountOptions.of("memory", false);

    private MemoryFileSystem fileSystem;
    private KernelMount mount;

    /** Whether every operation asks for a thread that may wait. */
    boolean moves() {
        return false;
    }

    @Override
    AutoCloseable mount(Path where) {
        fileSystem = new MemoryFileSystem(moves(), 512L << 20, Duration.ofSeconds(30).toNanos());
        mount = KernelMount.prepare(where, OPTIONS);
        mount.start(fileSystem);
        return mount;
    }

    @Test
    void aKilledProcessLeavesItsWait() throws Exception {
        MountPrograms.bash(dir(), "echo data > waits; mkdir out");
        InodeId file = fileSystem.lookup(CALL, InodeId.ROOT, Name.of("waits")).attributes().inode();
        fileSystem.setXattr(CALL, file, Name.of("user.wait"), new byte[0], 0, false);
        for (String signal : new String[] {"KILL", "INT"}) {
            Process waiter =
                    MountPrograms.start(
                            Path.of("/dev/null"),
                            // Whoever started the tests may ignore it, and children inherit that.
                            "env",
                            "--default-signal=INT",
                            "sync",
                            dir().resolve("waits").toString());
            try {
                Awaitility.await("fsync waits").atMost(SOON).until(() -> fileSystem.waiting() == 1);
                MountPrograms.run("kill", "-" + signal, Long.toString(waiter.pid()));
                assertTrue(
                        waiter.waitFor(SOON.toSeconds(), TimeUnit.SECONDS),
                        "gone after SIG" + signal);
            } finally {
                waiter.destroyForcibly();
            }
        }
        assertEquals(0, fileSystem.waiting());
    }

    @Test
    void aBusyMountSaysWhoUsesIt() throws Exception {
        Process user =
                MountPrograms.start(
                        Path.of("/dev/null"),
                        "sh",
                        "-c",
                        "cd \"$0\"; exec sleep 600",
                        dir().toString());
        try {
            Path cwd = Path.of("/proc", Long.toString(user.pid()), "cwd");
            Awaitility.await("the process is in the mount")
                    .atMost(SOON)
                    .until(() -> Files.readSymbolicLink(cwd).equals(dir()));
            var e = assertThrows(MountException.class, mount::unmount);
            assertTrue(
                    e.getMessage().contains("in use by process " + user.pid() + " (s"),
                    e.getMessage());
            assertTrue(e.getMessage().contains("working directory"), e.getMessage());
        } finally {
            user.destroyForcibly();
            assertTrue(user.waitFor(SOON.toSeconds(), TimeUnit.SECONDS));
        }
        assertTrue(mount.isMounted());
    }

    @Test
    void changesFromElsewhereShowAfterInvalidation() {
        MountPrograms.bash(
                dir(),
                "mkdir e; echo before > e/file; cat e/file; ls -l e; ! ls e/born 2>/dev/null");
        InodeId e = fileSystem.lookup(CALL, InodeId.ROOT, Name.of("e")).attributes().inode();
        InodeId file = fileSystem.lookup(CALL, e, Name.of("file")).attributes().inode();
        var bytes = ByteBuffer.wrap("after, and longer\n".getBytes(StandardCharsets.UTF_8));
        fileSystem.write(CALL, file, 0, 0, bytes, 0, false, false);
        mount.cache().invalidateData(file, 0, 0);
        assertEquals("after, and longer\n", MountPrograms.bash(dir(), "cat e/file"));

        Created born = fileSystem.create(CALL, e, Name.of("born"), 0644, 0);
        fileSystem.unlink(CALL, e, Name.of("file"));
        mount.cache().invalidateData(e, 0, 0);
        mount.cache().expireNames(e, List.of(Name.of("file"), Name.of("born")));
        assertEquals(
                "born\n",
                MountPrograms.bash(dir(), "ls e; ! cat e/file 2>/dev/null && cat e/born"));
        fileSystem.release(CALL, born.entry().attributes().inode(), 1, 0, false);

        mount.cache().invalidateAttributes(new InodeId(987654321));
    }

    @Test
    void groupsOfTheCallerArriveWhereTheyCount() {
        MountPrograms.bash(
                dir(),
                "mkdir -m 2775 shared; chown 0:4242 shared; "
                        + "setpriv --reuid 1001 --regid 1002 --groups 4242 sh -c 'umask 002; echo x > shared/f; mkdir shared/d'; "
                        + "test \"$(stat -c '%u %g %a' shared/f)\" = '1001 4242 664'; "
                        + "test \"$(stat -c '%u %g %a' shared/d)\" = '1001 4242 2775'; "
                        + "! setpriv --reuid 1001 --regid 1002 --clear-groups touch shared/no 2>/dev/null");
    }

    @Test
    void mountPointsThatCannotBeUsedAreRefusedInOneLine() throws IOException {
        Path missing = Path.of("/nowhere/at/all");
        assertRefused(missing, "does not exist");
        Path file = Files.createTempFile("keelfs", ".file");
        try {
            assertRefused(file, "is not a directory");
        } finally {
            Files.delete(file);
        }
        assertRefused(dir(), "is a mount point already (memory, type fuse.keelfs)");
        assertRefused(Path.of(System.getProperty("java.io.tmpdir")), "this process itself uses");
        assertRefused(Path.of(System.getProperty("java.home")), "this process itself uses");
    }

    private static void assertRefused(Path where, String why) {
        var e = assertThrows(MountException.class, () -> KernelMount.prepare(where, OPTIONS));
        assertTrue(e.getMessage().contains(why), e.getMessage());
        assertFalse(e.getMessage().contains("\n"), e.getMessage());
    }

    /**
     * Four buffers and two readers for ten writes: a reader waits itself, the last one makes room,
     * and goes on reading other requests.
     */
    @Test
    void moreWaitingWritesThanBuffersKeepNobodyElseOut() throws Exception {
        var options =
                new MountOptions(
                        "memory",
                        true,
                        Set.of(),
                        false,
                        2,
                        1,
                        0,
                        false,
                        List.of(),
                        true,
                        MountOptions.Syncfs.OFF);
        var memory = new MemoryFileSystem(false, 64L << 20, 0);
        var gate = new CountDownLatch(1);
        Path where = Files.createTempDirectory("keelfs-mount").toRealPath();
        try (KernelMount held = KernelMount.prepare(where, options)) {
            held.start(memory);
            memory.holdWrites(gate);
            var writers = new ArrayList<Process>();
            for (int i = 0; i < 10; i++) {
                writers.add(
                        MountPrograms.start(
                                Path.of("/dev/null"),
                                "dd",
                                "if=/dev/zero",
                                "of=" + where.resolve("f" + i),
                                "bs=1M",
                                "count=1",
                                "oflag=direct"));
            }
            try {
                Awaitility.await("all writes wait")
                        .atMost(SOON)
                        .until(() -> memory.waiting() == 10);
                assertEquals(10, MountPrograms.bash(where, "ls").lines().count());
            } finally {
                gate.countDown();
            }
            for (Process writer : writers) {
                assertTrue(writer.waitFor(SOON.toSeconds(), TimeUnit.SECONDS));
                assertEquals(0, writer.exitValue());
            }
            assertEquals("10", MountPrograms.bash(where, "find . -size 1048576c | wc -l").strip());
        } finally {
            MountPrograms.clean(where);
        }
    }

    /**
     * A buffered write keeps its page locked until the reply, as a read from an unreachable node
     * does. The invalidation of that file then blocks in the kernel.
     */
    @Test
    void blockedInvalidationsDoNotDelayThoseOfOtherFiles() throws Exception {
        int blocked = 12;
        MountPrograms.bash(dir(), "echo data > free");
        var gate = new CountDownLatch(1);
        var writers = new ArrayList<Process>();
        var recalls = new ArrayList<Thread>();
        fileSystem.holdWrites(gate);
        try {
            for (int i = 0; i < blocked; i++) {
                String script = "echo data > " + dir().resolve("blocked" + i);
                writers.add(MountPrograms.start(Path.of("/dev/null"), "sh", "-c", script));
            }
            Awaitility.await("all writes wait")
                    .atMost(SOON)
                    .until(() -> fileSystem.waiting() == blocked);
            for (int i = 0; i < blocked; i++) {
                recalls.add(startInvalidation("blocked" + i));
            }
            Awaitility.await("all invalidations have begun")
                    .atMost(SOON)
                    .until(() -> recalls.stream().allMatch(r -> r.getState() == State.WAITING));
            assertTrue(startInvalidation("free").join(Duration.ofSeconds(10)));
            assertTrue(recalls.stream().allMatch(Thread::isAlive), "the pages are still locked");
        } finally {
            fileSystem.holdWrites(null);
            gate.countDown();
            for (Process writer : writers) {
                assertTrue(writer.waitFor(SOON.toSeconds(), TimeUnit.SECONDS));
            }
        }
        for (Thread recall : recalls) {
            assertTrue(recall.join(SOON));
        }
    }

    private Thread startInvalidation(String name) {
        InodeId file = fileSystem.lookup(CALL, InodeId.ROOT, Name.of(name)).attributes().inode();
        return Thread.ofVirtual().start(() -> mount.cache().invalidateData(file, 0, 0));
    }

    @Test
    void aDetachedMountEndsByForce() throws Exception {
        Path where = Files.createTempDirectory("keelfs-mount").toRealPath();
        try (KernelMount used = KernelMount.prepare(where, OPTIONS)) {
            used.start(new MemoryFileSystem(false, 1 << 20, 0));
            Process user =
                    MountPrograms.start(
                            Path.of("/dev/null"),
                            "sh",
                            "-c",
                            "cd \"$0\"; exec 3> file; exec sleep 600",
                            where.toString());
            try {
                Path open = Path.of("/proc", Long.toString(user.pid()), "fd", "3");
                Awaitility.await("the process has the file open")
                        .atMost(SOON)
                        .until(() -> Files.exists(open, LinkOption.NOFOLLOW_LINKS));
                used.detach();
                assertFalse(MountPrograms.isMounted(where));
                assertFalse(used.awaitEnd(Duration.ofMillis(300)), "still in use");
                used.abort();
                assertTrue(used.awaitEnd(SOON));
                assertTrue(user.isAlive());
            } finally {
                user.destroyForcibly();
            }
        } finally {
            MountPrograms.clean(where);
        }
    }

    @Test
    void sigtermUnmounts() throws Exception {
        withProcess(
                (where, process) -> {
                    MountPrograms.bash(where, "echo something > file; cat file");
                    process.destroy();
                    assertTrue(process.waitFor(SOON.toSeconds(), TimeUnit.SECONDS));
                    assertEquals(143, process.exitValue());
                    assertFalse(MountPrograms.isMounted(where));
                });
    }

    @Test
    void aMountLeftByADeadProcessIsClearedByTheNext() throws Exception {
        withProcess(
                (where, process) -> {
                    process.destroyForcibly();
                    assertTrue(process.waitFor(SOON.toSeconds(), TimeUnit.SECONDS));
                    assertTrue(MountPrograms.isMounted(where));
                    try (KernelMount next = KernelMount.prepare(where, OPTIONS)) {
                        next.start(new MemoryFileSystem(false, 1 << 20, 0));
                        MountPrograms.bash(where, "echo alive > file; cat file");
                    }
                    assertFalse(MountPrograms.isMounted(where));
                });
    }

    @Test
    void aKilledMountEndsAlthoughANotificationWaitsInTheKernel() throws Exception {
        Path where = Files.createTempDirectory("keelfs-mount").toRealPath();
        Process process =
                MountPrograms.startJava(
                        List.of(System.getProperty("keelfs.root") + "/scripts/mount-supervisor"),
                        Path.of("/dev/null"),
                        DeadlockedMount.class,
                        where.toString());
        try {
            Awaitility.await("mounted")
                    .atMost(Duration.ofMinutes(1))
                    .until(() -> MountPrograms.isMounted(where));
            MountPrograms.bash(
                    where,
                    """
                    truncate -s 4096 file; cat file &
                    read -r java _ </proc/%1$d/task/%1$d/children || true
                    until grep -qs '(fuse-notify-0) D' /proc/$java/task/*/stat; do sleep 0.1; done
                    kill -9 $java
                    if wait $!; then exit 1; fi
                    """
                            .formatted(process.pid()));
            assertTrue(process.waitFor(SOON));
            assertTrue(MountPoint.isDead(where));
        } finally {
            process.descendants().forEach(ProcessHandle::destroyForcibly);
            MountPoint.removeDead(where);
            MountPrograms.clean(where);
        }
    }

    /** Linux gives the number of an ended connection to the next mount. */
    @Test
    void aLateAbortSparesTheNextMount() throws Exception {
        Path where = Files.createTempDirectory("keelfs-mount").toRealPath();
        try {
            Path abortFile;
            try (KernelMount ended = KernelMount.prepare(where, OPTIONS)) {
                ended.start(fileSystem);
                abortFile = ended.abortFile();
                assertTrue(Files.exists(abortFile));
            }
            try (KernelMount next = KernelMount.prepare(where, OPTIONS)) {
                next.start(fileSystem);
                assertThrows(NoSuchFileException.class, () -> Files.writeString(abortFile, "1"));
                assertTrue(MountPoint.isAlive(where));
            }
        } finally {
            MountPrograms.clean(where);
        }
    }

    private interface WithProcess {
        void run(Path where, Process process) throws Exception;
    }

    private static void withProcess(WithProcess test) throws Exception {
        Path where = Files.createTempDirectory("keelfs-mount").toRealPath();
        Path output = Files.createTempFile("keelfs", ".out");
        Process process = MountPrograms.startJava(output, MemoryMount.class, where.toString());
        try {
            Awaitility.await("mounted")
                    .atMost(SOON)
                    .until(() -> MountPrograms.text(output).contains("mounted\n"));
            test.run(where, process);
        } finally {
            process.destroyForcibly();
            MountPrograms.clean(where);
            Files.delete(output);
        }
    }
}
