package org.keelfs.it.scene;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.S;

import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.keelfs.base.Errno;
import org.keelfs.client.api.FileLock;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.cluster.FaultKind;
import org.keelfs.it.system.cluster.MountHost;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.Descriptor;
import org.keelfs.it.system.kernel.FailedCall;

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
            for (int i = 0; i < 6; i++) {
                assertEquals("", run.faults().restart(run.cluster().mounts().get(i % 2)));
            }
        }
    }

    /** The final checks find the file if the first successor's session still pins it. */
    @Scene("programs=0 level=2")
    void aSuccessorThatIsKilledLeavesNoPins(Simulation run) {
        var shell = MountShell.on(run, 1);
        shell.append("file", "kept");
        try (Descriptor file = shell.open("file")) {
            file.fsync(false);
            run.faults().crash(first(run), 3 * S);
            MountShell.on(run, 1).remove("file");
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

    /** The server dies at each step of a restart, which holds back requests after a second. */
    @Scene("level=1 mounts=2 servers=1 programs=2 calls=APPLICATION,LOCK,APPEND,FSYNC")
    void aRestartOfTheServerDuringThatOfAMountLosesNothing(Simulation run)
            throws InterruptedException {
        try (var _ = new BackgroundLoop(100 * MS, () -> run.applications().allow(2))) {
            for (long delayMs : List.of(500L, 1_000L, 1_020L, 1_050L, 1_100L, 1_200L, 1_400L)) {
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
    void aRestartFailsWhileChangesCannotBeSaved(Simulation run) {
        var shell = MountShell.on(run, 1);
        shell.append("file", "old");
        try (Descriptor file = shell.open("file")) {
            try (var _ = run.faults().begin(FaultKind.CUT_DATA_PATH, first(run))) {
                file.write(0, bytes("new"), false);
                assertNotEquals("", run.faults().restart(first(run)));
            }
            file.fsync(false);
        }
        assertEquals("new", MountShell.on(run, 2).text("file"));
    }

    @Scene("programs=0 dirty-ms=3000 level=2")
    void aCrashReportsALostWriteOnce(Simulation run) {
        var shell = MountShell.on(run, 1);
        shell.append("file", "old");
        try (Descriptor file = shell.open("file")) {
            file.fsync(false);
            file.write(0, bytes("new"), false);
            run.faults().crash(first(run));
            // The error must also survive a planned restart.
            assertEquals("", run.faults().restart(first(run)));
            assertEquals(
                    Errno.EIO, assertThrows(FailedCall.class, () -> file.fsync(false)).errno());
            file.fsync(false);
        }
        assertEquals("old", MountShell.on(run, 2).text("file"));
    }

    @Scene("programs=0 sync-namespace=0 level=2")
    void aJobThatLosesAQueuedCommandInACrashIsStopped(Simulation run) {
        var shell = MountShell.on(run, 1);
        shell.mkdir("own");
        for (int i = 0; i < 12; i++) {
            shell.mkdir("own/" + i); // The mount takes the directory over.
        }
        run.faults().crash(first(run));
        assertFalse(MountShell.on(run, 2).exists("own/11"));
        assertEquals(Errno.EIO, assertThrows(FailedCall.class, () -> shell.mkdir("next")).errno());
        MountShell.on(run, 1).mkdir("next");
    }
}
