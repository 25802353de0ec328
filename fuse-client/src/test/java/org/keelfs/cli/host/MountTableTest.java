package org.keelfs.cli.host;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.keelfs.fuse.kernel.ListedMount;

final class MountTableTest {
    private static final List<ListedMount> TABLE =
            table(
                    "22 1 254:0 / / rw,relatime shared:1 - ext4 /dev/vda rw",
                    "40 22 0:33 / /mnt rw,relatime - tmpfs none rw",
                    "41 40 0:34 / /mnt rw,nosuid shared:2 master:1 - fuse.keelfs keelfs:main rw",
                    "42 22 0:35 / /a\\040b\\134c rw - fuse.keelfs keelfs:x - y rw");

    private static List<ListedMount> table(String... lines) {
        return Stream.of(lines).map(ListedMount::parse).toList();
    }

    @Test
    void theUppermostMountOfAPathCounts() {
        assertEquals(Optional.of("fuse.keelfs"), MountTable.typeAt(Path.of("/mnt"), TABLE));
    }

    @Test
    void theTriggerOfAnAutomounterIsNoMount() {
        String trigger = "50 22 0:40 / /mnt rw - autofs systemd-1 rw,direct";
        String volume = "51 50 0:41 / /mnt rw - fuse.keelfs keelfs:main rw";
        Path point = Path.of("/mnt");
        assertEquals(Optional.empty(), MountTable.typeAt(point, table(trigger)));
        assertEquals(Optional.of("fuse.keelfs"), MountTable.typeAt(point, table(trigger, volume)));
    }

    @Test
    void pathsInsideAMountAreNoMounts() {
        assertEquals(Optional.empty(), MountTable.typeAt(Path.of("/mnt/x"), TABLE));
    }

    @Test
    void spacesAndBackslashesAreUnderstood() {
        assertEquals(Optional.of("fuse.keelfs"), MountTable.typeAt(Path.of("/a b\\c"), TABLE));
    }
}
