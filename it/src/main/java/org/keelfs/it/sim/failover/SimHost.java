package org.keelfs.it.sim.failover;

import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import org.keelfs.base.Clock;
import org.keelfs.it.sim.SimScheduler;

/** A host with one process: its clock, its timers, and the faults that stop or cut it off. */
final class SimHost implements Clock {
    static final long MS = 1_000_000;

    /** A day in 2026. */
    private static final long WALL_NS = 1_790_000_000_000L * MS;

    /** Clocks run up to 1 % faster than the true time. */
    private static final int DRIFT_PER_MILLE_MAX = 10;

    final String name;
    private final SimScheduler scheduler;
    private final long bootNs;
    private final int driftPerMille;
    private final Map<SimHost, Long> deafUntilNs = new IdentityHashMap<>();
    private final List<Runnable> onKill = new ArrayList<>();
    private long stoppedUntilNs;
    private int life;

    SimHost(String name, SimScheduler scheduler) {
        this.name = name;
        this.scheduler = scheduler;
        this.bootNs = scheduler.between(1, 1_000_000) * MS;
        this.driftPerMille = scheduler.below(DRIFT_PER_MILLE_MAX + 1);
    }

    @Override
    public long nanoTime() {
        return bootNs + scheduler.nowNs() + scheduler.nowNs() / 1_000 * driftPerMille;
    }

    @Override
    public long sinceBootNs() {
        return nanoTime();
    }

    @Override
    public long wallNs() {
        return WALL_NS + scheduler.nowNs();
    }

    /** Runs a task of the present process. Tasks that a stop has delayed run in any order. */
    void after(long delayNs, Runnable task) {
        int born = life;
        scheduler.after(
                delayNs,
                name.hashCode(),
                () -> {
                    if (born == life && isStopped()) {
                        long leftNs = stoppedUntilNs - scheduler.nowNs();
                        after(leftNs + scheduler.between(0, MS), task);
                    } else if (born == life) {
                        task.run();
                    }
                });
    }

    /** Repeats a task until the process ends. */
    void every(long periodNs, Runnable task) {
        after(
                scheduler.between(periodNs, periodNs + periodNs / 10),
                () -> {
                    every(periodNs, task);
                    task.run();
                });
    }

    /** As SIGSTOP and a later SIGCONT. The clock goes on. */
    void stop(long durationNs) {
        stoppedUntilNs = Math.max(stoppedUntilNs, scheduler.nowNs() + durationNs);
    }

    boolean isStopped() {
        return scheduler.nowNs() < stoppedUntilNs;
    }

    /** Ends the process with its timers and connections. */
    void kill() {
        life++;
        stoppedUntilNs = 0;
        List.copyOf(onKill).forEach(Runnable::run);
        onKill.clear();
    }

    void onKill(Runnable action) {
        onKill.add(action);
    }

    /** No message of the sender arrives here for this time. */
    void cutFrom(SimHost sender, long durationNs) {
        deafUntilNs.merge(sender, scheduler.nowNs() + durationNs, Math::max);
    }

    /** Time until messages of the sender arrive again; 0: they do. */
    long cutLeftNs(SimHost sender) {
        return Math.max(0, deafUntilNs.getOrDefault(sender, 0L) - scheduler.nowNs());
    }
}
