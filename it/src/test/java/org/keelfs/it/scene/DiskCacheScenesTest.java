package org.keelfs.it.scene;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.it.system.host.VirtualTime.S;

import org.junit.jupiter.api.Tag;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.cluster.FaultKind;
import org.keelfs.it.system.cluster.MountHost;
import org.keelfs.it.system.host.VirtualTime;

/** The cache on a mount's disk. The file is larger than the mount's memory. */
@Tag(Tags.FAULTS)
final class DiskCacheScenesTest {
    private static final String CACHED = "programs=0 disk-cache=1 cache-mib=4 buffer-mib=4";
    private static final int SIZE = 12 << 20;
    private static final int SECTOR = 4096;

    private final byte[] contents = MountShell.bytes(1, SIZE);

    private void change(MountShell shell, int seed) {
        byte[] sector = MountShell.bytes(seed, SECTOR);
        shell.write("f", (long) seed * SECTOR, sector);
        System.arraycopy(sector, 0, contents, seed * SECTOR, SECTOR);
    }

    private void check(MountShell shell) {
        assertArrayEquals(contents, shell.read("f", 0, SIZE));
        VirtualTime.sleep(3 * S);
    }

    @Scene(CACHED)
    void aWriterReadsItsOwnChangesThroughTheCache(Simulation run) {
        var shell = MountShell.on(run, 1);
        shell.write("f", 0, contents);
        for (int seed = 2; seed < 5; seed++) {
            check(shell);
            check(shell);
            change(shell, seed);
            VirtualTime.sleep(3 * S);
        }
        check(shell);
    }

    @Scene(CACHED)
    void aPowerCutOfTheReaderLeavesNoWrongSector(Simulation run) {
        var writer = MountShell.on(run, 1);
        writer.write("f", 0, contents);
        for (int seed = 2; seed < 5; seed++) {
            check(MountShell.on(run, 2));
            run.faults().begin(FaultKind.POWER_CUT, run.cluster().mounts().get(1)).close();
            change(writer, seed);
        }
        check(MountShell.on(run, 2));
    }

    @Scene(CACHED)
    void aHungDiskDelaysNoCallByMoreThanASecond(Simulation run) {
        var writer = MountShell.on(run, 1);
        var reader = MountShell.on(run, 2);
        MountHost host = run.cluster().mounts().get(1);
        writer.write("f", 0, contents);
        check(reader);
        long _ = run.journal().takeLongestCallNs();
        host.host().disk().setReadsHang(true);
        check(reader);
        change(writer, 2);
        check(reader);
        long longestNs = run.journal().takeLongestCallNs();
        assertEquals(1, longestNs / S, longestNs + " ns");
        host.host().disk().setReadsHang(false);
        VirtualTime.sleep(10 * S);
        check(reader);
        assertTrue(run.journal().takeLongestCallNs() < S);
    }
}
