package org.keelfs.it.scene;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.it.scene.MountShell.MIB;
import static org.keelfs.it.scene.MountShell.bytes;
import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.S;
import static org.keelfs.it.system.kernel.KernelModel.PAGE_BYTES;

import org.junit.jupiter.api.Tag;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.cluster.FaultKind;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.kernel.Descriptor;

/**
 * No file shows fewer blocks than hold data, and a sparse file that is closed and stored shows no
 * more (docs/design/files.md).
 */
@Tag(Tags.EXTENDED)
final class BlockCountScenesTest {
    private static final int CHUNK_SECTORS = MIB / PAGE_BYTES;

    /** An early flush stores the whole file, so that no later flush has anything to report. */
    @Scene("programs=0")
    void aFileThatWasCopiedInHasItsBlocksInASnapshot(Simulation run) {
        MountShell writer = MountShell.on(run, 1);
        try (Descriptor file = writer.open("f")) {
            file.write(0, bytes(1, MIB), true);
        }
        VirtualTime.sleep(10 * S);
        run.cluster().require("snapshot create s");
        assertEquals(CHUNK_SECTORS, sectors(writer, ".snapshots/s/f"));
    }

    @Scene("programs=0")
    void aClosedSparseFileHasItsTrueCountEverywhere(Simulation run) {
        MountShell writer = sparse(run);
        run.cluster().require("snapshot create s");
        assertEquals(2, sectors(writer, ".snapshots/s/f"));
        assertEquals(2, sectors(writer, "f"));
        MountShell other = MountShell.on(run, 2);
        assertEquals(2, sectors(other, "f"));

        try (Descriptor file = other.open("f")) {
            file.read(0, PAGE_BYTES);
        }
        assertEquals(2, sectors(writer, "f"), "a read under a WRITE lease changes nothing");
        other.write("f", PAGE_BYTES, bytes(2, PAGE_BYTES));
        assertEquals(3, sectors(writer, "f"));
        other.copy("f", "copy");
        assertEquals(3, sectors(writer, "copy"));
    }

    /** The source is nearly empty when its sectors are counted, and full when it is cloned. */
    @Scene("programs=0")
    void aCloneCountsWhatAnotherCloneHasPutIntoItsSource(Simulation run)
            throws InterruptedException {
        MountShell shell = MountShell.on(run, 1);
        shell.write("full", 0, bytes(1, MIB));
        for (int i = 0; i < 12; i++) {
            String source = "source" + i;
            shell.write(source, MIB - PAGE_BYTES, bytes(2, PAGE_BYTES));
            shell.write("target" + i, 2 * MIB, bytes(3, PAGE_BYTES));
            Thread filling =
                    Thread.startVirtualThread(() -> MountShell.on(run, 1).copy("full", source));
            VirtualTime.sleep(i * MS / 4);
            shell.copy(source, "target" + i);
            filling.join();
        }
        VirtualTime.sleep(4 * S);
        MountShell other = MountShell.on(run, 2);
        for (int i = 0; i < 12; i++) {
            boolean isFull = other.read("target" + i, 0, 1)[0] == bytes(1, MIB)[0];
            assertTrue(sectors(other, "target" + i) > (isFull ? CHUNK_SECTORS : 1), "target" + i);
        }
    }

    @Scene("programs=0")
    void aWriterThatIsCutOffLeavesEnoughBlocks(Simulation run) {
        MountShell writer = sparse(run);
        VirtualTime.sleep(3 * S);
        MountShell other = MountShell.on(run, 2);
        try (Descriptor file = writer.open("f")) {
            file.write(PAGE_BYTES, bytes(2, PAGE_BYTES), false);
            file.write(0, bytes(3, MIB), false);
            try (var _ =
                    run.faults()
                            .begin(FaultKind.CUT_FROM_SERVERS, run.cluster().mounts().getFirst())) {
                VirtualTime.sleep(100 * MS);
                assertTrue(sectors(other, "f") > CHUNK_SECTORS);
                other.process().setAttributes(file.inode(), "chmod", AttributeChange.ofMode(0600));
                assertTrue(sectors(other, "f") > CHUNK_SECTORS, "the reply to a command");
                assertEquals(bytes(3, MIB)[MIB - 1], other.read("f", MIB - 1, 1)[0]);
                run.cluster().keelfs("snapshot create s");
                assertEquals(2 * CHUNK_SECTORS, sectors(other, ".snapshots/s/f"));
            }
        }
    }

    @Scene("programs=0")
    void theNextWriterCountsAgainAfterDirectWrites(Simulation run) {
        MountShell first = sparse(run);
        MountShell second = MountShell.on(run, 2);
        int flags = OpenFlags.READ_WRITE | OpenFlags.DIRECT | OpenFlags.DATA_SYNC;
        try (Descriptor one = first.process().open(first.inode("f"), flags);
                Descriptor two = second.process().open(first.inode("f"), flags)) {
            for (int i = 1; i <= 20; i++) {
                (i % 2 == 0 ? one : two).write((long) i * PAGE_BYTES, bytes(i, PAGE_BYTES), false);
                assertTrue(i < 12 || sectors(first, "f") >= 2 + i);
            }
        }
        VirtualTime.sleep(3 * S);
        assertTrue(sectors(second, "f") >= 22);
        first.write("f", 0, bytes(1, PAGE_BYTES));
        VirtualTime.sleep(4 * S);
        assertEquals(22, sectors(second, "f"));
    }

    /** A node that gets a write for the second time reports no new sectors. */
    @Scene("programs=0")
    void aRepeatedWriteIsCounted(Simulation run) {
        MountShell writer = sparse(run);
        var mount = run.cluster().mounts().getFirst();
        try (Descriptor file = writer.open("f")) {
            for (int i = 1; i <= 40; i++) {
                file.write((long) i * PAGE_BYTES, bytes(i, PAGE_BYTES), false);
                for (int reset = 0; reset < 6; reset++) {
                    run.faults().resetSoon(mount.host(), MS);
                }
                file.fsync(true);
                assertTrue(sectors(writer, "f") >= 2 + i);
            }
        }
        VirtualTime.sleep(5 * S);
        assertEquals(42, sectors(MountShell.on(run, 2), "f"));
    }

    /** Makes a file of four chunks with one sector in the first and one in the last. */
    private static MountShell sparse(Simulation run) {
        MountShell writer = MountShell.on(run, 1);
        writer.write("f", 0, bytes(1, PAGE_BYTES));
        writer.write("f", 4 * MIB - PAGE_BYTES, bytes(1, PAGE_BYTES));
        return writer;
    }

    private static long sectors(MountShell shell, String path) {
        return shell.process().stat(shell.inode(path)).allocatedSectors();
    }
}
