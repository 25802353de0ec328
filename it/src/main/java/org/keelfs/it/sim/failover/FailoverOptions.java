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
 * @param suspends mounts take locks, and resume after a suspension. False: they are evicted, as
 *     those of release 0.1.0
 * @param hasAdmin an administrator changes snapshots, quotas and roles
 */
public record FailoverOptions(
        int servers,
        int mounts,
        FailoverFault favourite,
        boolean mixedTerms,
        boolean restore,
        int callTimeoutMs,
        int faultPauseMs,
        boolean suspends,
        boolean hasAdmin) {
    private static final int SUSPENSION_PAUSE_MS = 9_000;

    /** The options that a seed chooses. */
    public static FailoverOptions of(long seed) {
        FailoverFault[] all = FailoverFault.values();
        var plain = of(seed, all[Math.floorMod(seed, all.length)]);
        return seed % 3 == 0 && !plain.restore ? plain.withAdmin() : plain;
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
                2_000 + random.nextInt(8_000),
                false,
                false);
    }

    /** Three mounts that are often silent for longer than their leases last. */
    public static FailoverOptions withSuspensions(long seed) {
        var plain =
                of(
                        seed,
                        List.of(
                                        FailoverFault.STOP_MOUNT,
                                        FailoverFault.CUT_MOUNT,
                                        FailoverFault.STOP_MOUNT,
                                        FailoverFault.LATE_MESSAGES)
                                .get(Math.floorMod(seed, 4)));
        return new FailoverOptions(
                3,
                3,
                plain.favourite,
                true,
                false,
                plain.callTimeoutMs,
                SUSPENSION_PAUSE_MS,
                true,
                false);
    }

    /**
     * These options with an administrator, and without a restore, which loses changes by design.
     */
    public FailoverOptions withAdmin() {
        return new FailoverOptions(
                servers,
                mounts,
                favourite,
                mixedTerms,
                false,
                callTimeoutMs,
                faultPauseMs,
                suspends,
                true);
    }

    /** False: only servers fail, and no mount may lose its session. */
    boolean mountFaults() {
        return favourite.hitsMount;
    }

    List<FailoverFault> faults() {
        if (suspends) {
            // Without a leader nobody is suspended.
            return List.of(
                    FailoverFault.STOP_MOUNT,
                    FailoverFault.ELECTION,
                    FailoverFault.CUT_SERVER_FROM_PEERS,
                    FailoverFault.SPLIT);
        }
        return Stream.of(FailoverFault.values())
                .filter(f -> mountFaults() || !f.hitsMount)
                .toList();
    }
}
