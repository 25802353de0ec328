package org.keelfs.it.scene;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.it.system.host.VirtualTime.S;

import org.junit.jupiter.api.Tag;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.system.Simulation;
import org.keelfs.it.system.cluster.FaultKind;
import org.keelfs.it.system.host.VirtualTime;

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
}
