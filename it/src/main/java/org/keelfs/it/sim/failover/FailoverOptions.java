package org.keelfs.it.sim.failover;

import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Stream;

/**
 * The cluster and the faults of a run.
 *
 * @param favourite half of the faults are of this kind
 * @param mixedTerms the servers have different settings of the lease term
 * @param restore in the end a backup replaces the group, and the faults begin again
 * @param callTimeoutMs a mount repeats a call after this time
 * @param faultPauseMs the longest time between two faults
 */
public record FailoverOptions(
        int servers,
        int mounts,
        FailoverFault favourite,
        boolean mixedTerms,
        boolean restore,
        int callTimeoutMs,
        int faultPauseMs) {

    /** The options that a seed chooses. */
    public static FailoverOptions of(long seed) {
        FailoverFault[] all = FailoverFault.values();
        return of(seed, all[Math.floorMod(seed, all.length)]);
    }

    /** The same with a given favourite. */
    public static FailoverOptions of(long seed, FailoverFault favourite) {
        var random = new SplittableRandom(seed ^ 0xFA11L);
        return new FailoverOptions(
                random.nextInt(5) == 0 ? 5 : 3,
                2 + random.nextInt(2),
                favourite,
                random.nextBoolean() && favourite.hitsMount,
                random.nextInt(4) == 0,
                random.nextBoolean() ? 300 : 20_000,
                2_000 + random.nextInt(8_000));
    }

    /** False: only servers fail, and no mount may lose its session. */
    boolean mountFaults() {
        return favourite.hitsMount;
    }

    List<FailoverFault> faults() {
        return Stream.of(FailoverFault.values())
                .filter(f -> mountFaults() || !f.hitsMount)
                .toList();
    }
}
