package org.keelfs.it.system.host;

import static org.keelfs.it.system.host.VirtualTime.S;

import java.util.ArrayList;
import java.util.List;
import org.keelfs.it.system.jdk.JdkHooks;

/** A machine with its own clocks, disk and processes. */
public final class VirtualHost {
    /**
     * The initial value of the monotonic clocks. It is not 0, because the product may use 0 to mean
     * "never".
     */
    private static final long BOOTED_NS = 1_000 * S;

    /** The wall clocks start at this time since 1970, in January 2027. */
    private static final long EPOCH_NS = 1_800_000_000 * S;

    private final String name;
    private final SeededScheduler scheduler;
    private final VirtualDisk disk;
    private final List<VirtualProcess> processes = new ArrayList<>();
    private double clockRate = 1;
    private long wallOffsetNs;

    VirtualHost(String name, SeededScheduler scheduler) {
        this.name = name;
        this.scheduler = scheduler;
        this.disk = new VirtualDisk(scheduler);
    }

    public String name() {
        return name;
    }

    public VirtualDisk disk() {
        return disk;
    }

    /** Starts a process without threads. */
    public VirtualProcess startProcess() {
        processes.removeIf(process -> !process.isAlive());
        processes.add(new VirtualProcess(this, scheduler));
        return processes.getLast();
    }

    /**
     * Lets the clocks drift. Must be called before the first process starts.
     *
     * @param rate 1.01 makes them run 1 % too fast
     */
    public void setClockRate(double rate) {
        clockRate = rate;
    }

    /** Sets the wall clock forward or back, as NTP or an administrator would. */
    public void stepWallClock(long byNs) {
        wallOffsetNs += byNs;
    }

    /** Kills all processes, and loses a random part of what they have not synced. */
    public void cutPower() {
        processes.forEach(VirtualProcess::kill);
        disk.cutPower();
    }

    /** Makes the woven clocks show this host's time. */
    void showClocks(long trueNs) {
        long ownNs = (long) (trueNs * clockRate);
        JdkHooks.monotonicNs = BOOTED_NS + ownNs;
        JdkHooks.wallNs = EPOCH_NS + wallOffsetNs + ownNs;
    }

    /** The true length of a duration that this host's clock measures. */
    long trueDuration(long ownNs) {
        return (long) Math.ceil(ownNs / clockRate);
    }

    void close() {
        processes.forEach(VirtualProcess::closeResources);
        disk.close();
    }

    @Override
    public String toString() {
        return name;
    }
}
