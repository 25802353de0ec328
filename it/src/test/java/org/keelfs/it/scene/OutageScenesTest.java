package org.keelfs.it.scene;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.S;

import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.cluster.FaultKind;
import org.keelfs.it.system.cluster.MountHost;
import org.keelfs.it.system.cluster.ServerHost;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.Descriptor;
import org.keelfs.it.system.kernel.FailedCall;
import org.keelfs.it.system.kernel.FuseConnection;
import org.keelfs.it.system.kernel.UserProcess;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/** The only metadata server is away. */
@Tag(Tags.EXTENDED)
final class OutageScenesTest {
    @Scene
    void mountsWhoseLeasesHaveExpiredLoseNothing(Simulation run) {
        run.applications().allow(400);
        assertTrue(run.applications().awaitBudget(200, 60 * S));
        try (var _ = run.faults().begin(FaultKind.KILL, run.cluster().leader())) {
            VirtualTime.sleep(13 * S);
        }
        assertTrue(run.applications().awaitBudget(0, 60 * S));
        assertEquals(0, run.journal().count("suspended"));
    }

    /** The mount cannot return its lease, because the server itself holds its commands back. */
    @Scene("programs=0")
    void aFullDiskOfTheServerSuspendsNoMount(Simulation run) throws Exception {
        ServerHost server = run.cluster().leader();
        recallDuring(
                run,
                () ->
                        run.faults()
                                .beginCustom(
                                        FaultKind.FULL_DISK, server, server.fillDisk(20 << 20)));
    }

    @Scene("programs=0")
    void aHungDiskOfTheServerSuspendsNoMount(Simulation run) throws Exception {
        recallDuring(run, () -> run.faults().begin(FaultKind.HUNG_DISK, run.cluster().leader()));
    }

    /** Another mount needs a directory whose holder has queued a command during a fault of 50 s. */
    private static void recallDuring(Simulation run, Supplier<AutoCloseable> fault)
            throws Exception {
        var shell = MountShell.on(run, 1);
        shell.mkdir("own");
        Thread reader;
        try (var _ = fault.get()) {
            shell.mkdir("own/queued");
            reader = Thread.startVirtualThread(() -> MountShell.on(run, 2).inode("own/queued"));
            VirtualTime.sleep(50 * S);
        }
        reader.join();
        new ClusterWatch(run).assertNoSessionEnded();
    }

    /** The reply to a pin shows the access time from before the queued one. */
    @Scene("programs=0")
    void aLateReplyToAPinCausesNoFalseLoss(Simulation run) {
        MountHost mount = run.cluster().mounts().getFirst();
        var shell = MountShell.on(run, 1);
        shell.append("file", "x");
        try (Descriptor file = shell.open("file")) {
            VirtualTime.sleep(4 * S);
            try (var _ = run.faults().begin(FaultKind.PAUSE, run.cluster().leader())) {
                VirtualTime.sleep(3 * S); // A file is pinned when it has been open for 5 s.
                file.read(0, 4 * MountShell.KIB);
                for (int i = 0; i < 5; i++) { // Each fifth round sends access times.
                    mount.process().spawn("hurried", mount.stack().vfs()::sendSettled);
                }
                VirtualTime.sleep(100 * MS);
            }
            VirtualTime.sleep(S);
            shell.process().setAttributes(file.inode(), "chmod", AttributeChange.ofMode(0600));
            file.fsync(false);
        }
    }

    /** The server has applied the mkdir, and the mount's copy of the directory lacks it. */
    @Scene("programs=0")
    void theMountDecidesNothingWhileAKilledCommandHasNoReply(Simulation run)
            throws InterruptedException {
        var shell = MountShell.on(run, 1);
        InodeId own = shell.mkdir("own");
        shell.process()
                .fsyncDirectory(own); // The mount keeps its lease, but the server decides names.
        FuseConnection kernel = run.cluster().mounts().getFirst().kernel().connection();
        Thread chmod;
        try (var _ = run.faults().begin(FaultKind.HUNG_DISK, run.cluster().leader())) {
            kernel.killWaitingProcesses(1);
            assertThrows(FailedCall.class, () -> shell.process().mkdir(own, Name.of("killed")));
            kernel.killWaitingProcesses(0);
            UserProcess other = MountShell.on(run, 1).process();
            chmod =
                    Thread.startVirtualThread(
                            () -> other.setAttributes(own, "chmod", AttributeChange.ofMode(0700)));
            VirtualTime.sleep(100 * MS);
        }
        chmod.join();
        var after = MountShell.on(run, 1);
        after.process().fsyncDirectory(own);
        assertTrue(after.exists("own/killed"));
    }
}
