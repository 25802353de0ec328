package org.keelfs.it.scene;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.S;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.keelfs.base.Errno;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.cluster.FaultKind;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.Descriptor;
import org.keelfs.it.system.kernel.FailedCall;
import org.keelfs.it.system.kernel.FuseConnection;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.RenameCommand;

/** A call arrives for an inode that the same mount has just removed. */
@Tag(Tags.EXTENDED)
final class RemovalScenesTest {
    /** The kernel has looked up the name before the unlink, and sends the open after it. */
    @Scene("programs=0")
    void aQueuedUnlinkIsNotUndoneByAnOpen(Simulation run) {
        var shell = MountShell.on(run, 1);
        shell.mkdir("own");
        shell.open("own/file").close();
        InodeId file = shell.inode("own/file");
        shell.remove("own/file");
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

    /**
     * Another mount exchanges two names between a rename's lookup and its commit. The rename then
     * moves a file whose changes this mount is queueing.
     */
    @Scene("programs=0 sync-us=2000")
    void aRenameOfAnUnexpectedFileReportsNoLoss(Simulation run) {
        var renamer = MountShell.on(run, 1);
        var writer = MountShell.on(run, 1);
        var other = MountShell.on(run, 2);
        List.of("a", "b", "c").forEach(name -> renamer.append(name, "x"));
        List<Descriptor> files = Stream.of("a", "b", "c").map(writer::open).toList();
        List<BackgroundLoop> loops = new ArrayList<>();
        for (Descriptor file : files) {
            loops.add(
                    new BackgroundLoop(
                            MS,
                            () -> {
                                file.write(0, new byte[1], false);
                                file.fsync(false);
                            }));
        }
        loops.add(new BackgroundLoop(7 * MS, () -> exchange(other, "a", "c")));
        for (int i = 0; i < 30; i++) {
            exchange(renamer, "a", "b");
        }
        loops.forEach(BackgroundLoop::close);
        files.forEach(Descriptor::close);
    }

    private static void exchange(MountShell shell, String one, String other) {
        shell.process()
                .rename(
                        InodeId.ROOT,
                        Name.of(one),
                        InodeId.ROOT,
                        Name.of(other),
                        RenameCommand.EXCHANGE);
    }
}
