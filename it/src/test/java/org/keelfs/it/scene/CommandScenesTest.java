package org.keelfs.it.scene;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.cluster.SimulatedCluster;
import org.keelfs.it.system.kernel.Descriptor;

/** What everyday commands print, and what they leave behind. */
final class CommandScenesTest {
    @Scene
    void volumesShowTheirSpaceInUse(Simulation run) {
        SimulatedCluster cluster = run.cluster();
        MountShell.on(run, 1).append("file", "x".repeat(5_000));
        cluster.require("snapshot create flushed");

        assertEquals("   USED  VOLUME\n8.0 KiB  main\n", cluster.require("volume list"));
        assertTrue(cluster.require("volume info main").contains("used: 8.0 KiB\n"));
        for (String command : List.of("volume list --json", "volume info main --json")) {
            String json = cluster.require(command);
            assertTrue(
                    json.contains("\"usedBytes\" : 8192")
                            && json.contains("\"used\" : \"8.0 KiB\""),
                    json);
        }
    }

    @Scene("programs=0")
    void aDiffWithTheLiveVolumeHasTheChangesThatAMountHasBuffered(Simulation run) {
        var shell = MountShell.on(run, 1);
        shell.append("file", "old");
        run.cluster().require("snapshot create before");

        try (Descriptor file = shell.open("file")) {
            file.write(0, new byte[] {'n'}, true);

            assertEquals("contents   /file\n", run.cluster().require("snapshot diff before"));
        }
    }

    @Scene
    void aRestoreTakesASnapshotOnlyIfItsTargetExists(Simulation run) {
        SimulatedCluster cluster = run.cluster();
        var shell = MountShell.on(run, 1);
        var _ = shell.mkdir("tree");
        shell.append("tree/file", "old");
        cluster.require("snapshot create monday");

        cluster.require("restore /tree --from monday --to /copy");
        assertEquals(List.of("file"), shell.list("copy"));
        assertFalse(cluster.require("snapshot list").contains("before-restore"));

        shell.append("copy/file", "new");
        cluster.require("restore /tree --from monday --to /copy");
        assertTrue(cluster.require("snapshot list").contains("before-restore"));
    }
}
