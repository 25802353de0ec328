package org.keelfs.it.scale;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.keelfs.it.cluster.Tags;
import org.keelfs.model.DiskClass;
import org.keelfs.schema.VolumeClasses;

/** The number of replica sets, by the placement classes of the server. */
@Tag(Tags.WORKLOADS)
final class PlacementModelTest {
    @Test
    void setsStayFewAfterTwentyLostAndTwentyAddedNodes() {
        var model = new PlacementModel(120, 1);
        var _ = model.write(0.3);
        model.replace(20);
        assertTrue(model.setCount() <= 5_000 && model.fillDifference() <= 0.05, model::toString);
    }

    @Test
    void setsStayFewWhileThreeRacksGrow() {
        var model = new PlacementModel(12, 3);
        var _ = model.write(0.6);
        for (int nodes = 12; nodes < 120; nodes += 12) {
            model.grow(12);
            var _ = model.write(0.05);
        }
        assertTrue(model.setCount() <= 6_000 && model.fillDifference() <= 0.05, model::toString);
    }

    @Test
    void theRandomSetsOfTheFirstReleaseAreConsolidated() {
        var model = new PlacementModel(120, 1);
        var _ = model.writeAtRandom(50_000);
        assertTrue(model.setCount() > 40_000);
        model.grow(0);

        assertTrue(model.setCount() <= 8_000 && model.fillDifference() <= 0.05, model::toString);
    }

    @Test
    void noChunkLeavesItsClassWhileNodesAreAddedAndLost() {
        var model = new PlacementModel(120, 3, VolumeClasses.of(DiskClass.SSD));
        assertTrue(model.write(0.125).size() >= 10_000);
        model.grow(40);
        assertTrue(model.usedOn(121) > 650, "a new SSD gets its share");
        model.replace(8);
        assertEquals(0, model.misplaced());
        assertTrue(model.setCount() <= 2_000, model::toString);
    }
}
