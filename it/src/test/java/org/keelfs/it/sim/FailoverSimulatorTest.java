package org.keelfs.it.sim;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.function.LongFunction;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.keelfs.it.cluster.Tags;
import org.keelfs.it.sim.failover.FailoverCounts;
import org.keelfs.it.sim.failover.FailoverFault;
import org.keelfs.it.sim.failover.FailoverOptions;
import org.keelfs.it.sim.failover.FailoverRules;
import org.keelfs.it.sim.failover.FailoverRun;
import org.keelfs.it.sim.mutant.FailoverMutant;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The simulator of failovers over fixed seeds; scripts/simulate --failover goes further. */
class FailoverSimulatorTest {
    private static final Logger LOG = LoggerFactory.getLogger(FailoverSimulatorTest.class);

    /** Each kind of fault is the favourite of one seed. */
    private static final int QUICK_SEEDS = 14;

    /** Each kind of fault is the favourite of ten seeds. */
    private static final int SEEDS = 140;

    /** Minutes on one core. Some faults of the product have shown in one of 1,000 seeds. */
    private static final int LONG_SEEDS = 4_000;

    /** Seeds of each variant's scenario on which the product must keep its promises. */
    private static final int CONTROL_SEEDS = 100;

    /** The rarest variant is caught by about one of 40 seeds. */
    private static final long MUTANT_SEEDS_MAX = 1_000;

    private static FailoverCounts play(int seeds, LongFunction<FailoverOptions> options) {
        var counts = new FailoverCounts();
        for (long seed = 1; seed <= seeds; seed++) {
            var result = FailoverRun.run(seed, options.apply(seed), new FailoverRules(), false);
            assertNull(result.violation(), "seed " + seed + ": " + options.apply(seed));
            counts.add(result.counts());
        }
        return counts;
    }

    private static void playSwarm(int seeds) {
        FailoverCounts counts = play(seeds, FailoverOptions::of);
        String seen = seeds + " seeds: " + counts;
        LOG.info("{}", seen);
        assertTrue(counts.twoLeaders > seeds && counts.deposedCalls > seeds, seen);
        assertTrue(counts.lostEntries > seeds && counts.lateEntries > seeds / 4, seen);
        assertTrue(counts.commands > 50L * seeds && counts.drops > 20L * seeds, seen);
        assertTrue(counts.snapshots > seeds / 2, seen);
    }

    @Test
    void thePromisesHoldForTheFirstSeeds() {
        assertTrue(play(QUICK_SEEDS, FailoverOptions::of).failovers > 0);
    }

    @Test
    @Tag(Tags.EXTENDED)
    void thePromisesHoldWithTwoLeadersAndLostEntries() {
        playSwarm(SEEDS);
    }

    @Test
    @Tag(Tags.VARIANTS)
    void thePromisesHoldOverManySeeds() {
        playSwarm(LONG_SEEDS);
    }

    /** Its successor's disk hangs too, so it hears of no election for longer than a lease term. */
    @Test
    void aLeaderThatHasGivenWayEvictsNobody() {
        var options = FailoverOptions.of(59, FailoverFault.HUNG_LEADER_DISK);
        assertNull(FailoverRun.run(59, options, new FailoverRules(), false).violation());
    }

    private static void playSuspensions(int seeds) {
        FailoverCounts counts = play(seeds, FailoverOptions::withSuspensions);
        LOG.info("{} seeds: {}", seeds, counts);
        assertTrue(
                counts.lateWrites > seeds / 2 && counts.conflicts > seeds / 2, counts.toString());
    }

    @Test
    @Tag(Tags.EXTENDED)
    void suspendedMountsLoseOnlyConflicts() {
        playSuspensions(SEEDS / 4);
    }

    @Test
    @Tag(Tags.VARIANTS)
    void suspendedMountsLoseOnlyConflictsOverManySeeds() {
        playSuspensions(LONG_SEEDS / 4);
    }

    @Test
    void aSeedRunTwiceGivesTheSameEvents() {
        for (long seed = 1; seed <= 5; seed++) {
            var options = FailoverOptions.of(seed);
            assertEquals(
                    FailoverRun.run(seed, options, new FailoverRules(), true).hash(),
                    FailoverRun.run(seed, options, new FailoverRules(), false).hash(),
                    "seed " + seed);
        }
    }

    @ParameterizedTest
    @MethodSource("ofFailovers")
    @Tag(Tags.VARIANTS)
    void thePromisesHoldInTheScenarioOf(FailoverMutant variant) {
        assertTrue(play(CONTROL_SEEDS, variant::options).failovers > CONTROL_SEEDS);
    }

    @ParameterizedTest
    @MethodSource("ofFailovers")
    @Tag(Tags.EXTENDED)
    void isCaught(FailoverMutant variant) {
        assertTrue(
                variant.caughtBy(MUTANT_SEEDS_MAX) > 0,
                variant + " is not caught within " + MUTANT_SEEDS_MAX + " seeds");
    }

    @ParameterizedTest
    @MethodSource("ofSuspensions")
    @Tag(Tags.VARIANTS)
    void isCaughtWithSuspensions(FailoverMutant variant) {
        isCaught(variant);
    }

    static Stream<FailoverMutant> ofFailovers() {
        return Stream.of(FailoverMutant.values()).filter(variant -> !variant.options(1).suspends());
    }

    static Stream<FailoverMutant> ofSuspensions() {
        return Stream.of(FailoverMutant.values()).filter(variant -> variant.options(1).suspends());
    }
}
