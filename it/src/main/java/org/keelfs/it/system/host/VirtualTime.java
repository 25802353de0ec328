package org.keelfs.it.system.host;

import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * The true time of a run, in nanoseconds, and ways to wait in it. The clocks of the simulated hosts
 * may drift from it.
 */
public final class VirtualTime {
    public static final long US = 1_000;
    public static final long MS = 1_000 * US;
    public static final long S = 1_000 * MS;

    private static final long POLL_MAX_NS = 100 * MS;

    private VirtualTime() {}

    /** The time since the start of the run. */
    public static long now() {
        return SeededScheduler.active().nowNs();
    }

    /** Lets the other threads run for this time. */
    public static void sleep(long durationNs) {
        try {
            TimeUnit.NANOSECONDS.sleep(durationNs);
        } catch (InterruptedException e) {
            throw new AssertionError("a thread of the simulator was interrupted", e);
        }
    }

    /** Waits until the condition holds, and returns false if it does not hold within the limit. */
    public static boolean await(long limitNs, BooleanSupplier condition) {
        long beganNs = now();
        long pauseNs = 200 * US;
        while (!condition.getAsBoolean()) {
            if (now() - beganNs > limitNs) {
                return false;
            }
            sleep(pauseNs);
            pauseNs = Math.min(POLL_MAX_NS, pauseNs * 9 / 8);
        }
        return true;
    }

    /**
     * Draws a duration for which each order of magnitude is equally likely. Races hide at all time
     * scales, and a uniform distribution would hardly ever try the short ones.
     */
    public static long between(SplittableRandom random, long minNs, long maxNs) {
        return (long) (minNs * StrictMath.pow((double) maxNs / minNs, random.nextDouble()));
    }
}
