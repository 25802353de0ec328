package org.keelfs.it.sim.mutant;

import java.io.PrintStream;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.it.sim.DeviceCounts;
import org.keelfs.it.sim.SimPackCounts;
import org.keelfs.it.sim.SimSnapshotCounts;
import org.keelfs.it.sim.failover.FailoverCounts;
import org.keelfs.it.sim.failover.FailoverOptions;
import org.keelfs.it.sim.failover.FailoverRules;
import org.keelfs.it.sim.failover.FailoverRun;

/**
 * Replays seeds: {@code scripts/simulate [--failover | --suspensions | --packs | --snapshots]
 * [--mutant NAME] SEED...}, or a range {@code FROM..TO}.
 */
public final class Simulate {
    private final boolean failover;
    private final boolean suspensions;
    private final @Nullable String variant;
    private final PrintStream out;
    private DeviceCounts onDevices = new DeviceCounts();
    private SimPackCounts onPacks = new SimPackCounts();
    private SimSnapshotCounts onSnapshots = new SimSnapshotCounts();

    private Simulate(
            boolean failover, boolean suspensions, @Nullable String variant, PrintStream out) {
        this.failover = failover || suspensions;
        this.suspensions = suspensions;
        this.variant = variant;
        this.out = out;
    }

    /** Exit code 1 when a seed fails. */
    public static void main(String[] arguments) {
        var seeds = new ArrayList<>(List.of(arguments));
        boolean failover = seeds.remove("--failover");
        boolean suspensions = seeds.remove("--suspensions");
        boolean packs = seeds.remove("--packs");
        String variant = packs ? Mutant.NONE_WITH_PACKS.name() : null;
        if (seeds.remove("--snapshots")) {
            variant =
                    (packs ? Mutant.NONE_WITH_PACKS_AND_SNAPSHOTS : Mutant.NONE_WITH_SNAPSHOTS)
                            .name();
        }
        if (seeds.size() > 1 && seeds.getFirst().equals("--mutant")) {
            seeds.removeFirst();
            variant = seeds.removeFirst();
        }
        var simulate = new Simulate(failover, suspensions, variant, System.out);
        long failed = 0;
        for (String seed : seeds) {
            failed += simulate.play(seed);
        }
        System.exit(failed > 0 ? 1 : 0);
    }

    /** A seed or a range of seeds; how many failed. */
    private long play(String argument) {
        int dots = argument.indexOf("..");
        long from = Long.parseLong(dots < 0 ? argument : argument.substring(0, dots));
        long to = dots < 0 ? from : Long.parseLong(argument.substring(dots + 2));
        long failed = 0;
        var counts = new FailoverCounts();
        onPacks = new SimPackCounts();
        onSnapshots = new SimSnapshotCounts();
        onDevices = new DeviceCounts();
        for (long seed = from; seed <= to; seed++) {
            boolean passed =
                    failover ? playFailover(seed, from == to, counts) : play(seed, from == to);
            failed += passed ? 0 : 1;
        }
        out.printf(
                "%s: %d failed; %s%n",
                argument,
                failed,
                failover
                        ? counts
                        : onDevices + "; packs: " + onPacks + "; snapshots: " + onSnapshots);
        return failed;
    }

    /** Returns whether the seed passed. Prints a single seed, and a failed one with its trace. */
    private boolean play(long seed, boolean alone) {
        Mutant mutant = variant == null ? Mutant.NONE : Mutant.valueOf(variant);
        var result = mutant.run(seed, alone);
        onDevices.add(result.counts());
        onPacks.add(result.packCounts());
        onSnapshots.add(result.snapshotCounts());
        if (alone || result.violation() != null) {
            out.printf("seed %d: %s%n", seed, mutant.options(seed));
            out.printf(
                    "events %d, hash %016x, answered %d%n",
                    result.events(), result.hash(), result.answered());
        }
        if (result.violation() != null) {
            out.println(result.violation());
            result.trace().forEach(out::println);
        }
        return result.violation() == null;
    }

    private boolean playFailover(long seed, boolean alone, FailoverCounts counts) {
        FailoverMutant mutant = variant == null ? null : FailoverMutant.valueOf(variant);
        var plain = suspensions ? FailoverOptions.withSuspensions(seed) : FailoverOptions.of(seed);
        var options = mutant == null ? plain : mutant.options(seed);
        var rules = mutant == null ? new FailoverRules() : mutant.rules();
        var result = FailoverRun.run(seed, options, rules, alone);
        counts.add(result.counts());
        if (alone) {
            out.printf("seed %d: %s, hash %016x%n", seed, options, result.hash());
        }
        var violation = result.violation();
        if (violation != null) {
            result.trace().forEach(out::println);
            out.printf("seed %d breaks %s: %s%n", seed, violation.promise(), violation.observed());
        }
        return violation == null;
    }
}
