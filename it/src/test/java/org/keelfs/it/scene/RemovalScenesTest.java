package org.keelfs.it.scene;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.it.system.host.VirtualTime.S;

import org.junit.jupiter.api.Tag;
import org.keelfs.base.Errno;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.cluster.FaultKind;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.FailedCall;
import org.keelfs.it.system.kernel.FuseConnection;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/** A call arrives for an inode that the same mount has just removed. */
@Tag(Tags.EXTENDED)
final class RemovalScenesTest {
    /** The kernel has looked up the name before the unlink, and sends the open after it. */
    @Scene("programs=0")
    void aQueuedUnlinkIsNotUndoneByAnOpen(Simulation run) {
        var shell = MountShell.on(run, 1);
        shell.mkdir("own");
        for (int i = 0; i < 12; i++) {
            shell.append("own/" + i, "x"); // The mount takes the directory over.
        }
        InodeId file = shell.inode("own/11");
        shell.remove("own/11");

        FailedCall open =
                assertThrows(
                        FailedCall.class, () -> shell.process().open(file, OpenFlags.READ_WRITE));
        assertEquals(Errno.ESTALE, open.errno());
    }

    @Scene("programs=0")
    void theMountLearnsOfAnRmdirWhoseProgramWasKilled(Simulation run) {
        var shell = MountShell.on(run, 1);
        InodeId directory = shell.mkdir("lock");
        FuseConnection kernel = run.cluster().mounts().getFirst().kernel().connection();
        try (var _ = run.faults().begin(FaultKind.PAUSE, run.cluster().leader())) {
            kernel.killWaitingProcesses(1);
            assertThrows(
                    FailedCall.class,
                    () -> shell.process().remove(InodeId.ROOT, Name.of("lock"), true));
            kernel.killWaitingProcesses(0);
        }
        VirtualTime.sleep(S);

        FailedCall stat = assertThrows(FailedCall.class, () -> shell.process().stat(directory));
        assertEquals(Errno.ESTALE, stat.errno());
    }

    /** The unlink waits for a recall at the server when its program is killed. */
    @Scene("programs=0 level=2")
    void aKilledUnlinkDoesNotTakeEffectMuchLater(Simulation run) {
        var shell = MountShell.on(run, 1);
        shell.append("file", "x");
        MountShell.on(run, 2).inode("file");
        FuseConnection kernel = run.cluster().mounts().getFirst().kernel().connection();
        try (var _ = run.faults().begin(FaultKind.ISOLATE, run.cluster().mounts().getLast())) {
            kernel.killWaitingProcesses(1);
            assertThrows(FailedCall.class, () -> shell.remove("file"));
            kernel.killWaitingProcesses(0);
            VirtualTime.sleep(20 * S);
        }
        assertTrue(MountShell.on(run, 1).exists("file"));
    }
}
