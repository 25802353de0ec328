package org.keelfs.it.scene;

import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.S;

import org.junit.jupiter.api.Tag;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.cluster.FaultKind;
import org.keelfs.it.system.cluster.ServerHost;
import org.keelfs.it.system.host.VirtualTime;

/** Servers lose their power, and with it what they have not synced. */
@Tag(Tags.EXTENDED)
final class PowerCutScenesTest {
    /** A restarted server reads its unsynced entries from the page cache, and confirms them. */
    @Scene("servers=3")
    void aServerSurvivesAPowerCutSoonAfterAKill(Simulation run) {
        // A power cut may spare the unsynced sectors.
        for (int attempt = 0; attempt < 5; attempt++) {
            ServerHost old = run.cluster().leader();
            try (var _ = run.faults().begin(FaultKind.HUNG_DISK, old)) {
                VirtualTime.sleep(400 * MS);
                old.kill();
            }
            // In the next term, the server begins a new segment of its log.
            assertTrue(VirtualTime.await(30 * S, () -> !run.cluster().leader().equals(old)));
            old.start();
            run.applications().allow(20);
            VirtualTime.sleep(3 * S);
            run.faults().begin(FaultKind.POWER_CUT, old).close();
            VirtualTime.sleep(3 * S);
        }
    }
}
