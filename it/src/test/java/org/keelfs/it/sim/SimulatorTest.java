package org.keelfs.it.sim;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.sim.mutant.Mutant;

/** The simulator over fixed seeds; scripts/simulate goes further. */
class SimulatorTest {
    /** Seconds on one core. */
    private static final int SEEDS = 4_000;

    /** A run with packers is four times as long. */
    private static final int PACK_SEEDS = 300;

    /** A run with snapshots is three times as long. Each fourth one also has packers. */
    private static final int SNAPSHOT_SEEDS = 300;

    /** Seeds of each variant's scenario on which the right rules must hold. */
    private static final int CONTROL_SEEDS = 60;

    /** Every variant is caught well before; what shifts its chances must not make the test fail. */
    private static final long MUTANT_SEEDS_MAX = 20_000;

    @ParameterizedTest
    @CsvSource({
        "NONE, 200",
        "NONE_WITH_PACKS, 20",
        "NONE_WITH_SNAPSHOTS, 20",
        "NONE_WITH_RESIZES, 20",
        "NONE_WITH_PACKS_AND_SNAPSHOTS, 10"
    })
    void theFirstSeedsAreLinearizable(Mutant scenario, int seeds) {
        for (long seed = 1; seed <= seeds; seed++) {
            assertNull(
                    scenario.run(seed, false).violation(),
                    "seed " + seed + ": " + scenario.options(seed));
        }
    }

    @Test
    @Tag(Tags.EXTENDED)
    void everySeedOfTheSwarmIsLinearizableAndEnds() {
        long answered = 0;
        for (long seed = 1; seed <= SEEDS; seed++) {
            var result = Mutant.NONE.run(seed, false);
            assertNull(result.violation(), "seed " + seed + ": " + Mutant.NONE.options(seed));
            answered += result.answered();
        }
        assertTrue(answered > 10L * SEEDS, "operations are answered: " + answered);
    }

    private static boolean lacksACase(SimPackCounts counts) {
        return Stream.of(SimPackCounts.PackCase.values()).anyMatch(each -> counts.of(each) == 0);
    }

    /**
     * One seed in some hundreds deduplicates, and each change of a round shifts it. So further
     * seeds follow until then.
     */
    private static void playWithPackers(int seeds) {
        var counts = new SimPackCounts();
        for (long seed = 1;
                seed <= seeds || (seed <= 10 * PACK_SEEDS && lacksACase(counts));
                seed++) {
            var result = Mutant.NONE_WITH_PACKS.run(seed, false);
            assertNull(
                    result.violation(),
                    "seed " + seed + ": " + Mutant.NONE_WITH_PACKS.options(seed));
            counts.add(result.packCounts());
        }
        for (SimPackCounts.PackCase each : SimPackCounts.PackCase.values()) {
            assertTrue(counts.of(each) > 0, each + " is missing in " + counts);
        }
    }

    @Test
    @Tag(Tags.EXTENDED)
    void packingChangesNoByteAndLosesNoFragment() {
        playWithPackers(PACK_SEEDS);
    }

    @Test
    @Tag(Tags.VARIANTS)
    void packingChangesNoByteOverManySeeds() {
        playWithPackers(10 * PACK_SEEDS);
    }

    private static void playWithSnapshots(int seeds) {
        var counts = new SimSnapshotCounts();
        for (long seed = 1; seed <= seeds; seed++) {
            Mutant variant =
                    seed % 4 == 0
                            ? Mutant.NONE_WITH_PACKS_AND_SNAPSHOTS
                            : Mutant.NONE_WITH_SNAPSHOTS;
            var result = variant.run(seed, false);
            assertNull(
                    result.violation(), variant + ", seed " + seed + ": " + variant.options(seed));
            counts.add(result.snapshotCounts());
        }
        for (SimSnapshotCounts.SnapshotCase each : SimSnapshotCounts.SnapshotCase.values()) {
            assertTrue(counts.of(each) > 0, each + " is missing in " + counts);
        }
    }

    @Test
    @Tag(Tags.EXTENDED)
    void aSnapshotNeverChangesAndHasTheWritesOfItsTime() {
        playWithSnapshots(SNAPSHOT_SEEDS);
    }

    @Test
    @Tag(Tags.VARIANTS)
    void snapshotsHoldOverManySeeds() {
        playWithSnapshots(10 * SNAPSHOT_SEEDS);
    }

    @Test
    void aSeedWithSnapshotsRunTwiceGivesTheSameEvents() {
        for (long seed = 1; seed <= 10; seed++) {
            assertEquals(
                    Mutant.NONE_WITH_SNAPSHOTS.run(seed, true).hash(),
                    Mutant.NONE_WITH_SNAPSHOTS.run(seed, false).hash(),
                    "seed " + seed);
        }
    }

    @Test
    void aSeedRunTwiceGivesTheSameEvents() {
        for (long seed = 1; seed <= 50; seed++) {
            assertEquals(
                    Mutant.NONE.run(seed, true).hash(),
                    Mutant.NONE.run(seed, false).hash(),
                    "seed " + seed);
        }
    }

    @ParameterizedTest
    @EnumSource(Mutant.class)
    @Tag(Tags.VARIANTS)
    void theRightRulesHoldInTheScenarioOf(Mutant variant) {
        SimOptions options = variant.options(1);
        int seeds =
                options.packPercent + options.snapshotPercent > 0
                        ? CONTROL_SEEDS / 4
                        : CONTROL_SEEDS;
        for (long seed = 1; seed <= seeds; seed++) {
            var result = SimCluster.run(seed, variant.options(seed), new SimRules(), false);
            assertNull(result.violation(), "seed " + seed + ": " + variant.options(seed));
        }
    }

    @ParameterizedTest
    @EnumSource(value = Mutant.class, mode = EnumSource.Mode.MATCH_NONE, names = "NONE.*")
    @Tag(Tags.VARIANTS)
    void isCaught(Mutant variant) {
        assertTrue(
                variant.caughtBy(MUTANT_SEEDS_MAX) > 0,
                variant + " is not caught within " + MUTANT_SEEDS_MAX + " seeds");
    }
}
