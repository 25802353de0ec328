package org.keelfs.it.scene;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.S;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.keelfs.client.api.Call;
import org.keelfs.client.block.Attachment;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.cluster.FaultInjector.Injected;
import org.keelfs.it.system.cluster.FaultKind;
import org.keelfs.it.system.cluster.MountHost;
import org.keelfs.it.system.cluster.ServerHost;
import org.keelfs.it.system.host.VirtualDisk;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.UserProcess;
import org.keelfs.model.InodeId;

/** A host of a shared block device dies when its last write has reached one node of three. */
@Tag(Tags.EXTENDED)
final class DeadWriterScenesTest {
    private static final String SETTINGS = "programs=0 mounts=3";
    private static final int SECTOR = 4096;
    private static final long DISK_BYTES = 600L * MountShell.MIB;

    private record Host(UserProcess process, Attachment attached) {
        static Host attach(Simulation run, int index) {
            MountHost mount = run.cluster().mounts().get(index);
            UserProcess process = mount.kernel().startProcess();
            return new Host(
                    process,
                    process.ask(
                            InodeId.ROOT,
                            "nbd-attach",
                            (_, call) ->
                                    mount.stack()
                                            .devices(new Call(call.caller(), 0, 0, true))
                                            .attach("shared", false)));
        }

        void write(long sector, int value) {
            var bytes = ByteBuffer.allocate(SECTOR).putInt(0, value);
            process.tell(
                    InodeId.ROOT,
                    "nbd-write",
                    (_, _) -> attached.device().write(sector * SECTOR, bytes));
        }

        int readWithout(Simulation run, ServerHost node) {
            var bytes = ByteBuffer.allocate(SECTOR);
            try (var _ = run.faults().begin(FaultKind.PAUSE, node)) {
                process.tell(InodeId.ROOT, "nbd-read", (_, _) -> attached.device().read(0, bytes));
            }
            return bytes.getInt(0);
        }
    }

    @Scene(SETTINGS)
    void itsWriteDoesNotReplaceALaterOne(Simulation run) {
        List<ServerHost> nodes = run.cluster().nodes();
        Host survivor = dieInAWrite(run);
        try (var _ = run.faults().begin(FaultKind.PAUSE, nodes.getLast())) {
            survivor.write(0, 3);
        }

        assertEquals(3, survivor.readWithout(run, nodes.getFirst()));
    }

    @Scene(SETTINGS)
    void itsWriteIsDecidedWhenItsSessionEnds(Simulation run) {
        List<ServerHost> nodes = run.cluster().nodes();
        Host survivor = dieInAWrite(run);
        run.cluster().mounts().getLast().start();
        VirtualTime.sleep(2 * S);

        assertEquals(
                survivor.readWithout(run, nodes.getLast()),
                survivor.readWithout(run, nodes.getFirst()));
    }

    /** Only the last node has space for the write. Returns another host of the device. */
    private static Host dieInAWrite(Simulation run) {
        MountHost victim = run.cluster().mounts().getLast();
        victim.kernel()
                .startProcess()
                .tell(
                        InodeId.ROOT,
                        "create-device",
                        (_, call) ->
                                victim.stack()
                                        .devices(new Call(call.caller(), 0, 0, true))
                                        .create("shared", MountShell.MIB, true));
        Host survivor = Host.attach(run, 0);
        Host dying = Host.attach(run, 2);
        survivor.write(0, 1);
        for (int i = 0; i < 5; i++) {
            dying.write(1, i);
        }
        run.cluster().nodes().forEach(node -> node.host().disk().setTotalBytes(DISK_BYTES));
        try (var _ = fill(run, run.cluster().nodes().get(0));
                var _ = fill(run, run.cluster().nodes().get(1))) {
            VirtualTime.sleep(5 * S);
            var _ = CompletableFuture.runAsync(() -> dying.write(0, 2), Thread::startVirtualThread);
            VirtualTime.sleep(100 * MS);
            victim.kill();
        }
        VirtualTime.sleep(5 * S);
        return survivor;
    }

    private static Injected fill(Simulation run, ServerHost node) {
        VirtualDisk disk = node.host().disk();
        disk.setFreeBytes(MountShell.MIB);
        return run.faults()
                .beginCustom(FaultKind.FULL_DISK, node, () -> disk.setFreeBytes(DISK_BYTES));
    }
}
