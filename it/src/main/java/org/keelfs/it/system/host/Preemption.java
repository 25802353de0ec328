package org.keelfs.it.system.host;

import static org.keelfs.it.system.host.VirtualTime.US;

import java.util.Arrays;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;
import org.keelfs.it.system.jdk.JdkHooks;

/**
 * Decides at which preemption points a thread is interrupted, and for how long. Each time a point
 * is chosen, it becomes less likely to be chosen again, so that rarely executed code, where most
 * races hide, gets as much attention as hot loops.
 */
public final class Preemption {
    /** The weaver numbers the points below this limit. */
    private static final int SITES = 1 << 17;

    private static final int[] PASSES_LEFT = new int[SITES];
    private static final int[] TIMES_CHOSEN = new int[SITES];

    private static int spacing;
    private static long stallMaxNs;
    private static int slowOneIn;
    private static long slowMaxNs;

    private static @Nullable VirtualProcess victim;
    private static int stepsLeft;

    private Preemption() {}

    /**
     * Stops all threads of a process in the middle of what they are doing, so that the caller can
     * kill it there. An idle process keeps running.
     *
     * @param steps the number of its chosen preemption points until then
     */
    public static void stopAfter(VirtualProcess process, int steps, long waitMaxNs) {
        victim = process;
        stepsLeft = steps;
        VirtualTime.await(waitMaxNs, process::isPaused);
        victim = null;
    }

    static void disable() {
        Arrays.fill(PASSES_LEFT, Integer.MAX_VALUE);
        slowOneIn = 0;
        victim = null;
    }

    /**
     * Makes one in so many new threads slow: it resumes late after each of its first waits, like a
     * thread of low priority on a busy host. Other threads can then do several round trips between
     * two of its steps (compare Burckhardt et al., "A Randomized Scheduler with Probabilistic
     * Guarantees of Finding Bugs", 2010).
     */
    public static void slowDownThreads(int oneIn, long longestNs) {
        slowMaxNs = longestNs;
        slowOneIn = oneIn;
    }

    /** The delay of a new thread's first steps; 0 for most threads. */
    static long chooseDelayNs(SplittableRandom random) {
        boolean slow = slowOneIn > 0 && random.nextInt(slowOneIn) == 0;
        return slow ? VirtualTime.between(random, slowMaxNs / 20, slowMaxNs) : 0;
    }

    /**
     * Starts preempting in the current run.
     *
     * @param firstSpacing a point is first chosen within about this many passes
     * @param longestNs the longest time for which a preempted thread is stalled
     */
    public static void enable(int firstSpacing, long longestNs) {
        spacing = firstSpacing;
        stallMaxNs = longestNs;
        Arrays.fill(PASSES_LEFT, 0);
        Arrays.fill(TIMES_CHOSEN, 0);
    }

    /** Called by woven code before each lock, atomic operation and volatile access. */
    public static void at(int site) {
        if (JdkHooks.unscheduledDepth == 0 && --PASSES_LEFT[site] < 0) {
            choose(site);
        }
    }

    private static void choose(int site) {
        if (SeededScheduler.runningProcess() == null) {
            return;
        }
        SeededScheduler scheduler = SeededScheduler.active();
        SplittableRandom random = scheduler.random();
        int times = ++TIMES_CHOSEN[site];
        PASSES_LEFT[site] = random.nextInt(spacing * times);
        if (victim != null && victim.equals(SeededScheduler.runningProcess()) && --stepsLeft == 0) {
            victim.setPaused(true);
            scheduler.stall(0);
        } else if (times > 1 || random.nextInt(spacing) == 0) {
            scheduler.stall(
                    random.nextBoolean() ? 0 : VirtualTime.between(random, 5 * US, stallMaxNs));
        }
    }
}
