package org.keelfs.it.scene;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.S;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.keelfs.base.Errno;
import org.keelfs.client.api.FileLock;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.cluster.FaultKind;
import org.keelfs.it.system.cluster.MountHost;
import org.keelfs.it.system.host.VirtualProcess;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.Descriptor;
import org.keelfs.it.system.kernel.FailedCall;
import org.keelfs.model.InodeId;

/** A new process takes over a mount (docs/design/restart.md). */
@Tag(Tags.EXTENDED)
final class RestartScenesTest {
    private static MountHost first(Simulation run) {
        return run.cluster().mounts().getFirst();
    }

    private static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    @Scene("level=0 mounts=2 programs=3 calls=APPLICATION,LOCK,APPEND,RENAME,SAVE,FSYNC")
    void busyProgramsNoticeNoRestart(Simulation run) {
        try (var _ = new BackgroundLoop(50 * MS, () -> run.applications().allow(10))) {
            for (int i = 0; i < 4; i++) {
                assertEquals("", run.faults().restart(run.cluster().mounts().get(i % 2)));
            }
        }
    }

    @Scene("programs=0")
    void theSuccessorOverwritesWhatItsPredecessorWrote(Simulation run) {
        var shell = MountShell.on(run, 1);
        shell.append("file", "v0");
        try (Descriptor file = shell.open("file")) {
            for (String text : List.of("v1", "v2", "v3")) {
                assertEquals("", run.faults().restart(first(run)));
                file.write(0, bytes(text), false);
                file.fsync(false);
            }
        }
        assertEquals("v3", MountShell.on(run, 2).text("file"));
    }

    @Scene("programs=0")
    void anOpenFileWithoutANameSurvivesARestartAndACrash(Simulation run) {
        var shell = MountShell.on(run, 1);
        shell.append("file", "kept");
        try (Descriptor file = shell.open("file")) {
            shell.remove("file");
            assertEquals("", run.faults().restart(first(run)));
            VirtualTime.sleep(10 * S);
            run.faults().crash(first(run));
            VirtualTime.sleep(10 * S);
            assertEquals("kept", new String(file.read(0, 4), StandardCharsets.UTF_8));
        }
    }

    @Scene("programs=0")
    void aLockIsHeldUntilItsHolderClosesTheFile(Simulation run) {
        var shell = MountShell.on(run, 1);
        shell.append("file", "x");
        try (Descriptor other = MountShell.on(run, 2).open("file")) {
            try (Descriptor file = shell.open("file")) {
                assertTrue(file.lock(true, FileLock.Type.EXCLUSIVE, false));
                assertEquals("", run.faults().restart(first(run)));
                assertFalse(other.lock(true, FileLock.Type.EXCLUSIVE, false));
            }
            assertTrue(other.lock(true, FileLock.Type.EXCLUSIVE, true));
        }
    }

    /** The other host has been waiting, and would get the lock at an eviction or a suspension. */
    @Scene("programs=0 level=2")
    void aLockSurvivesTwoCrashesInARow(Simulation run) {
        var shell = MountShell.on(run, 1);
        shell.append("file", "x");
        VirtualTime.sleep(10 * S);
        try (Descriptor other = MountShell.on(run, 2).open("file")) {
            var got = new CompletableFuture<Boolean>();
            try (Descriptor file = shell.open("file")) {
                assertTrue(file.lock(true, FileLock.Type.EXCLUSIVE, false));
                Thread.startVirtualThread(
                        () -> got.complete(other.lock(true, FileLock.Type.EXCLUSIVE, true)));
                VirtualTime.sleep(S);
                run.faults().crash(first(run), MS);
                VirtualTime.sleep(20 * S);
                assertFalse(got.isDone());
                file.write(0, bytes("y"), false);
            }
            assertTrue(got.join());
        }
    }

    @Scene("programs=0 level=2")
    void aModifiedPageAndADelegatedLockSurviveACrash(Simulation run) {
        var shell = MountShell.on(run, 1);
        shell.append("file", "x".repeat(4096));
        VirtualTime.sleep(10 * S);
        try (Descriptor file = shell.open("file")) {
            assertTrue(file.lock(false, FileLock.Type.SHARED, false));
            file.store(0, page -> page[0] = 'y');
            run.faults().crash(first(run));
            file.fsync(false);
            try (Descriptor other = MountShell.on(run, 2).open("file")) {
                assertFalse(other.lock(false, FileLock.Type.EXCLUSIVE, false));
                assertEquals('y', other.read(0, 1)[0]);
            }
        }
    }

    /** The other host gets the lease only after the successor has written the page back. */
    @Scene("programs=0 level=2")
    void aModifiedPageSurvivesACrashAlthoughAnotherHostWaitsForTheFile(Simulation run) {
        var shell = MountShell.on(run, 1);
        shell.append("file", "x".repeat(4096));
        VirtualTime.sleep(10 * S);
        try (Descriptor file = shell.open("file")) {
            file.store(0, page -> page[0] = 'a');
            Thread crash = Thread.startVirtualThread(() -> run.faults().crash(first(run), MS));
            VirtualTime.sleep(S);
            MountShell.on(run, 2).write("file", 1, bytes("b"));
            VirtualTime.await(60 * S, () -> !crash.isAlive());
            file.fsync(false);
        }
        assertEquals("abx", MountShell.on(run, 2).text("file").substring(0, 3));
    }

    /** The server has made the lock shared, but its reply has not reached the mount. */
    @Scene("programs=0 level=2 delay-us=1000")
    void aCrashDuringAConversionLosesNoLock(Simulation run) {
        var shell = MountShell.on(run, 1);
        shell.append("file", "x");
        VirtualTime.sleep(10 * S);
        try (Descriptor other = MountShell.on(run, 2).open("file");
                Descriptor file = shell.open("file")) {
            for (long delayUs = 200; delayUs < 3_000; delayUs += 300) {
                assertTrue(file.lock(false, FileLock.Type.EXCLUSIVE, false));
                // This ends the delegation.
                assertFalse(other.lock(false, FileLock.Type.SHARED, false));
                var converted = new CompletableFuture<Boolean>();
                Thread.startVirtualThread(
                        () -> converted.complete(file.lock(false, FileLock.Type.SHARED, false)));
                VirtualTime.sleep(delayUs * MS / 1_000);
                run.faults().crash(first(run));
                VirtualTime.await(5 * S, converted::isDone);
                assertTrue(converted.getNow(false));
                assertFalse(other.lock(false, FileLock.Type.EXCLUSIVE, false));
            }
        }
    }

    /** The next holder, on another host, sees what was written under the lock before the crash. */
    @Scene("programs=0 dirty-ms=3000")
    void aLockStillCoversTheChangesOfItsHolder(Simulation run) {
        var shell = MountShell.on(run, 1);
        shell.append("lock", "x");
        shell.append("data", "old");
        VirtualTime.sleep(10 * S);
        try (Descriptor lock = shell.open("lock");
                Descriptor data = shell.open("data")) {
            assertTrue(lock.lock(true, FileLock.Type.EXCLUSIVE, false));
            data.write(0, bytes("new"), false);
            run.faults().crash(first(run));
            data.write(3, bytes("er"), false);
        }
        try (Descriptor lock = MountShell.on(run, 2).open("lock")) {
            assertTrue(lock.lock(true, FileLock.Type.EXCLUSIVE, true));
            assertEquals("newer", MountShell.on(run, 2).text("data"));
        }
    }

    /** The mount is cut off until the other host has broken its lease and its lock. */
    @Scene("programs=0 level=2")
    void whatAnotherHostHasTakenIsLost(Simulation run) {
        var shell = MountShell.on(run, 1);
        shell.append("locked", "x");
        shell.append("mapped", "x".repeat(4096));
        VirtualTime.sleep(10 * S);
        Descriptor locked = shell.open("locked");
        Descriptor mapped = MountShell.on(run, 1).open("mapped");
        assertTrue(locked.lock(true, FileLock.Type.EXCLUSIVE, false));
        mapped.store(0, page -> page[0] = 'y');
        Thread crash;
        try (var _ = run.faults().begin(FaultKind.ISOLATE, first(run));
                Descriptor lock = MountShell.on(run, 2).open("locked");
                Descriptor file = MountShell.on(run, 2).open("mapped")) {
            crash = Thread.startVirtualThread(() -> run.faults().crash(first(run)));
            assertTrue(lock.lock(true, FileLock.Type.EXCLUSIVE, true));
            file.write(0, bytes("z"), false);
            file.fsync(false);
        }
        VirtualTime.await(120 * S, () -> !crash.isAlive());
        assertThrows(FailedCall.class, () -> locked.write(0, bytes("y"), false));
        assertThrows(FailedCall.class, () -> mapped.fsync(false));
        assertEquals('z', MountShell.on(run, 2).text("mapped").charAt(0));
        for (Descriptor file : List.of(locked, mapped)) {
            try {
                file.close();
            } catch (FailedCall e) {
                assertEquals(Errno.EIO, e.errno());
            }
        }
    }

    /** The successor cannot open its first session, which needs the disk. */
    @Scene("programs=0 servers=1")
    void aSuccessorThatWaitsForTheServerKeepsTheSessionAlive(Simulation run)
            throws InterruptedException {
        var shell = MountShell.on(run, 1);
        shell.append("file", "x");
        VirtualTime.sleep(5 * S);
        Thread crash;
        try (var _ = run.faults().begin(FaultKind.HUNG_DISK, run.cluster().leader())) {
            crash = Thread.startVirtualThread(() -> run.faults().crash(first(run)));
            VirtualTime.sleep(S);
            Thread.startVirtualThread(() -> MountShell.on(run, 2).read("file"));
            VirtualTime.sleep(15 * S);
        }
        crash.join();
        shell.append("file", "y");
        assertEquals("xy", MountShell.on(run, 2).text("file"));
    }

    /** The new server knows no lease until the successor has reclaimed it. */
    @Scene("programs=0 servers=1 dirty-ms=3000")
    void dirtyDataSurvivesACrashDuringARestartOfTheServer(Simulation run)
            throws InterruptedException {
        var shell = MountShell.on(run, 1);
        Thread crash;
        try (Descriptor file = shell.open("file")) {
            file.fsync(false);
            file.write(0, bytes("new"), false);
            try (var _ = run.faults().begin(FaultKind.KILL, run.cluster().leader())) {
                crash = Thread.startVirtualThread(() -> run.faults().crash(first(run)));
                VirtualTime.sleep(S);
            }
            crash.join();
        }
        assertEquals("new", MountShell.on(run, 2).text("file"));
    }

    /** The server has deleted the file, so it refuses the lease to an unprivileged host. */
    @Scene("programs=0 servers=1 limited=1 dirty-ms=3000 delay-us=1000")
    void theDataOfAFileThatItsLastCloseHasDeletedIsNoLoss(Simulation run)
            throws InterruptedException {
        var shell = MountShell.on(run, 1);
        shell.append("other", "x");
        for (long delayUs = 1_500; delayUs < 3_000; delayUs += 500) {
            Descriptor file = shell.process().createUnnamed(InodeId.ROOT);
            file.write(0, bytes("gone"), false);
            Thread close = Thread.startVirtualThread(file::close);
            VirtualTime.sleep(delayUs * MS / 1_000);
            Thread crash = Thread.startVirtualThread(() -> run.faults().crash(first(run)));
            VirtualTime.sleep(5 * MS);
            try (var _ = run.faults().begin(FaultKind.KILL, run.cluster().leader())) {
                VirtualTime.sleep(3 * S);
            }
            crash.join();
            close.join();
            VirtualTime.sleep(3 * S);
        }
        shell.append("other", "y");
        assertEquals("xy", MountShell.on(run, 2).text("other"));
    }

    /** Such a host can save a file only in the name of its owner. */
    @Scene("programs=0 level=2 limited=1 dirty-ms=3000")
    void aConflictAfterACrashLeavesTheDataInLostAndFound(Simulation run)
            throws InterruptedException {
        var shell = MountShell.on(run, 1);
        shell.append("report", "old");
        Thread crash;
        try (var _ = run.faults().begin(FaultKind.ISOLATE, first(run))) {
            try (Descriptor file = shell.open("report")) {
                file.write(0, bytes("new"), false);
            }
            crash = Thread.startVirtualThread(() -> run.faults().crash(first(run)));
            MountShell.on(run, 2).write("report", 0, bytes("won"));
        }
        crash.join();
        VirtualTime.sleep(5 * S);
        var other = MountShell.on(run, 2);
        String path =
                other.process().list(InodeId.ROOT, false).stream()
                        .map(entry -> entry.name().toString())
                        .filter(name -> name.startsWith("lost+found"))
                        .findFirst()
                        .orElseThrow();
        path += "/" + other.list(path).getFirst();
        path += "/" + other.list(path).getFirst();
        assertTrue(path.endsWith("-report"), path);
        assertEquals("new", other.text(path).substring(0, 3));
    }

    /** The copy has no name yet, and waits for the nodes. The final checks look for its inode. */
    @Scene("programs=0 level=2 dirty-ms=3000")
    void aCrashWhileLostAndFoundIsWrittenLeaksNoInode(Simulation run) {
        var shell = MountShell.on(run, 1);
        var other = MountShell.on(run, 2);
        shell.append("report", "old");
        var isolation = run.faults().begin(FaultKind.ISOLATE, first(run));
        try (Descriptor file = shell.open("report")) {
            file.write(0, bytes("new"), false);
        }
        other.write("report", 0, bytes("won"));
        try (var _ = run.faults().begin(FaultKind.HUNG_DISK, run.cluster().nodes())) {
            isolation.close();
            assertTrue(other.exists("lost+found"));
            run.faults().crash(first(run));
        }
        assertEquals("won", other.text("report"));
    }

    /** The server dies at each step of a restart. */
    @Scene("level=1 mounts=2 servers=1 programs=2 calls=APPLICATION,LOCK,APPEND,FSYNC")
    void aRestartOfTheServerDuringThatOfAMountLosesNothing(Simulation run)
            throws InterruptedException {
        try (var _ = new BackgroundLoop(100 * MS, () -> run.applications().allow(2))) {
            for (long delayMs : List.of(1L, 5L, 10L, 20L, 50L, 200L, 1_000L)) {
                Thread restart = Thread.startVirtualThread(() -> run.faults().restart(first(run)));
                VirtualTime.sleep(delayMs * MS);
                try (var _ = run.faults().begin(FaultKind.KILL, run.cluster().leader())) {
                    VirtualTime.sleep(200 * MS);
                }
                restart.join();
                VirtualTime.sleep(3 * S);
            }
        }
    }

    @Scene("programs=0 dirty-ms=3000")
    void aRestartDoesNotWaitForChangesToBeSaved(Simulation run) {
        var shell = MountShell.on(run, 1);
        shell.append("file", "old");
        try (Descriptor file = shell.open("file")) {
            try (var _ = run.faults().begin(FaultKind.CUT_DATA_PATH, first(run))) {
                file.write(0, bytes("new"), false);
                assertEquals("", run.faults().restart(first(run)));
            }
            file.fsync(false);
        }
        assertEquals("new", MountShell.on(run, 2).text("file"));
    }

    @Scene("programs=0 dirty-ms=3000")
    void dirtyDataAndItsSizeSurviveACrashAndARestart(Simulation run) {
        var shell = MountShell.on(run, 1);
        shell.append("file", "old");
        try (Descriptor file = shell.open("file")) {
            file.fsync(false);
            file.write(0, bytes("longer"), false);
        }
        run.faults().crash(first(run));
        assertEquals("", run.faults().restart(first(run)));
        assertEquals("longer", MountShell.on(run, 2).text("file"));
    }

    @Scene("programs=0 sync-namespace=0")
    void queuedCommandsSurviveACrash(Simulation run) {
        var shell = MountShell.on(run, 1);
        shell.mkdir("own");
        for (int i = 0; i < 12; i++) {
            shell.mkdir("own/" + i);
        }
        run.faults().crash(first(run));
        shell.mkdir("own/next");
        assertTrue(MountShell.on(run, 2).exists("own/11"));
    }

    /** A call that is applied twice would fail. */
    @Scene("programs=0 preemption-spacing=8")
    void aResentCallTakesEffectOnce(Simulation run) throws InterruptedException {
        var shell = MountShell.on(run, 1);
        shell.mkdir("own");
        crashDuring(
                run,
                number -> {
                    String name = (number % 2 == 0 ? "own/" : "") + number;
                    shell.mkdir(name);
                    shell.rename(name, name + "b");
                });
    }

    @Scene("programs=0 preemption-spacing=8")
    void aResentAppendTakesEffectOnce(Simulation run) throws InterruptedException {
        var expected = new StringBuilder();
        try (Descriptor log = MountShell.on(run, 1).open("log")) {
            crashDuring(
                    run,
                    number -> {
                        log.append(expected.length(), bytes(number + ","));
                        expected.append(number).append(',');
                    });
        }
        assertEquals(expected.toString(), MountShell.on(run, 2).text("log"));
    }

    /** Repeats some calls, with a new number each time, during crashes at various steps. */
    private static void crashDuring(Simulation run, IntConsumer calls) throws InterruptedException {
        int number = 0;
        for (int step : IntStream.rangeClosed(1, 16).toArray()) {
            VirtualProcess victim = first(run).process();
            Thread crash =
                    Thread.startVirtualThread(() -> run.faults().crashInStep(first(run), step));
            while (victim.isAlive()) {
                calls.accept(number++);
            }
            crash.join();
        }
    }

    @Scene(
            "level=0 mounts=2 programs=3 preemption-spacing=8 calls=APPLICATION,LOCK,APPEND,RENAME,SAVE,FSYNC")
    void busyProgramsNoticeNoCrash(Simulation run) {
        try (var _ = new BackgroundLoop(50 * MS, () -> run.applications().allow(10))) {
            for (int step = 1; step <= 8; step++) {
                run.faults().crashInStep(run.cluster().mounts().get(step % 2), 5 * step);
            }
        }
    }
}
