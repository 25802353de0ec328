package org.keelfs.it.system;

import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.S;
import static org.keelfs.it.system.host.VirtualTime.US;

import java.util.SplittableRandom;
import org.keelfs.it.system.cluster.ClusterFiles;
import org.keelfs.it.system.cluster.FaultInjector;
import org.keelfs.it.system.cluster.FaultInjector.Injected;
import org.keelfs.it.system.cluster.FaultKind;
import org.keelfs.it.system.cluster.MountHost;
import org.keelfs.it.system.cluster.SimulatedCluster;
import org.keelfs.it.system.host.Choices;
import org.keelfs.it.system.host.Journal;
import org.keelfs.it.system.host.Preemption;
import org.keelfs.it.system.host.SeededScheduler;
import org.keelfs.it.system.host.VirtualTime;
import org.keelfs.it.system.workload.Administrator;
import org.keelfs.it.system.workload.Applications;

/**
 * One run of the simulator. It starts a cluster and its simulated applications, plays a script, and
 * then checks the final state. The script is either {@link #playRandomly} or a <i>scene</i>: a test
 * that injects particular faults. All checks apply to both.
 */
public final class Simulation {
    /** What happens between the start of the programs and the final checks. */
    public interface Script {
        void play(Simulation simulation) throws Exception;
    }

    private static final int CALLS_PER_ROUND = 250;

    /** Keeps the programs busy during a long fault, and at its end. */
    private static final int RESTARTS_OF_MOUNTS = 3;

    private static final int CALLS_PER_SLICE = 30;

    private static final int SLICES = 3;

    /** The rest of a round's calls rarely takes longer. */
    private static final long AIM_LIMIT_NS = 3 * S;

    private final Journal journal;
    private final SimulatedCluster cluster;
    private final FaultInjector faults;
    private final Applications applications;
    private final Administrator administrator;
    private final FinalChecks finalChecks;
    private final SplittableRandom random;
    private final int rounds;
    private final boolean overlapping;

    /** Whether faults wait for a critical moment of a locking application, and hit its host. */
    private final boolean aimed;

    private final int restartsPerRound;

    /** Whether mounts replace their processes. */
    private final boolean restartsMounts;

    private final SplittableRandom mountRestarts;
    private final int preemptionSpacing;
    private final long preemptionNs;
    private final int slowThreadsOneIn;

    /**
     * Chooses all settings.
     *
     * @throws Choices.BadSetting if the user has given a wrong one
     */
    Simulation(SeededScheduler scheduler, Choices choices, Journal journal, ClusterFiles files) {
        this.journal = journal;
        this.cluster = new SimulatedCluster(scheduler, choices, journal, files);
        this.faults = new FaultInjector(cluster, choices, journal);
        this.applications = new Applications(cluster, faults, choices, journal);
        this.administrator = new Administrator(cluster, faults, applications, choices, journal);
        this.finalChecks = new FinalChecks(this, choices);
        this.random = choices.random("rounds");
        this.rounds = choices.within("rounds", 0, 1_000, 6);
        this.overlapping = choices.flag("two-faults", choices.level() == 0 ? 0 : 40);
        this.aimed = choices.flag("aimed", choices.level() == 2 ? 70 : 0);
        boolean restarts =
                choices.level() == 1 && choices.isNarrow() && cluster.servers().size() == 1;
        this.restartsPerRound = choices.within("restarts", 0, 100, 0, restarts ? 4 : 0);
        // A block device is served by a process of its own, which has no successor.
        this.restartsMounts = choices.flag("mount-restarts", 30) && !applications.usesDevice();
        this.mountRestarts = choices.random("mount restarts");
        this.preemptionSpacing = choices.number("preemption-spacing", 0, 8, 64, 64);
        this.preemptionNs = choices.number("preemption-us", 100, 2_000, 20_000) * US;
        this.slowThreadsOneIn =
                choices.within(
                        "slow-threads",
                        0,
                        1_000,
                        restartsPerRound > 0 ? new int[] {3} : new int[] {0, 5, 50});
        choices.requireAllOverridesUsed();
    }

    public Journal journal() {
        return journal;
    }

    public SimulatedCluster cluster() {
        return cluster;
    }

    public FaultInjector faults() {
        return faults;
    }

    public Applications applications() {
        return applications;
    }

    public Administrator administrator() {
        return administrator;
    }

    /** Runs in the first thread of the simulation. */
    void run(Script script) {
        try {
            Thread.startVirtualThread(new ProgressCheck(this));
            Thread.startVirtualThread(new LeaseAgreement(this));
            Thread.startVirtualThread(new LeaseExclusion(this));
            cluster.start();
            applications.prepare();
            administrator.prepare();
            if (preemptionSpacing > 0) {
                Preemption.enable(preemptionSpacing, preemptionNs);
            }
            // After a restart, calls are repeated with pauses of 20 ms and more.
            Preemption.slowDownThreads(slowThreadsOneIn, restartsPerRound > 0 ? 200 * MS : 10 * MS);
            applications.start();
            script.play(this);
            administrator.awaitTasks();
            applications.stop();
            finalChecks.run();
        } catch (Exception | AssertionError e) {
            journal.fail("the script", e);
        }
    }

    /** Each round is a burst of calls with a fault in its middle, and then a pause. */
    void playRandomly() throws InterruptedException {
        for (int round = 0; round < rounds; round++) {
            applications.allow(CALLS_PER_ROUND);
            applications.awaitBudget(
                    random.nextInt(CALLS_PER_ROUND / 2, CALLS_PER_ROUND), Long.MAX_VALUE);
            boolean tasksFirst = random.nextBoolean();
            if (tasksFirst) {
                administrator.startTasks();
            }
            VirtualTime.sleep(VirtualTime.between(random, 100 * US, 50 * MS));
            Thread second = Thread.startVirtualThread(this::maybeInjectAnother);
            Thread third = restartsMounts ? Thread.startVirtualThread(this::restartMounts) : second;
            if (!tasksFirst) {
                administrator.startTasks();
            }
            injectFault();
            second.join();
            third.join();
            restartRepeatedly();
            applications.awaitBudget(0, Long.MAX_VALUE);
            VirtualTime.sleep(VirtualTime.between(random, MS, 15 * S));
        }
    }

    /**
     * Restarts the leader several times, because the races of a reclaim need many short restarts in
     * the middle of calls. New connections are also reset, because a reclaim that has to be retried
     * is easily overtaken by the mount's other requests.
     */
    private void restartRepeatedly() {
        if (restartsPerRound == 0) {
            return;
        }
        Runnable repair = SeededScheduler.active().network().resetNewConnections();
        try (Injected _ = faults.beginCustom(FaultKind.RESET, cluster.leader(), repair)) {
            for (int i = 0; i < restartsPerRound; i++) {
                applications.allow(CALLS_PER_SLICE);
                applications.awaitBudget(random.nextInt(CALLS_PER_SLICE), 30 * S);
                applications.allow(CALLS_PER_SLICE);
                try (Injected _ = faults.begin(FaultKind.KILL, cluster.leader())) {
                    VirtualTime.sleep(VirtualTime.between(random, MS, S));
                }
                if (random.nextInt(4) > 0) {
                    // The next restart would repair what a slow reclaim has left behind.
                    applications.awaitBudget(0, 30 * S);
                    VirtualTime.sleep(300 * MS);
                }
            }
        }
    }

    /** Replaces the processes of mounts while their programs are busy. */
    private void restartMounts() {
        for (int i = 0; i < RESTARTS_OF_MOUNTS; i++) {
            VirtualTime.sleep(VirtualTime.between(mountRestarts, MS, 10 * S));
            applications.allow(2 * CALLS_PER_SLICE);
            faults.restartRandomMount(mountRestarts);
        }
    }

    private void maybeInjectAnother() {
        if (overlapping) {
            VirtualTime.sleep(VirtualTime.between(random, MS, 20 * S));
            injectFault();
        }
    }

    /** Half of the faults outlast the lease term of 10 s, or nearly do; so do all aimed ones. */
    private void injectFault() {
        MountHost aim = aimed ? applications.awaitCriticalMoment(AIM_LIMIT_NS) : null;
        long durationNs =
                aim == null && random.nextBoolean()
                        ? VirtualTime.between(random, 10 * MS, 10 * S)
                        : random.nextLong(8 * S, 40 * S);
        try (Injected fault = faults.beginRandom(aim)) {
            for (int i = 0; fault != null && i < SLICES; i++) {
                VirtualTime.sleep(durationNs / SLICES);
                applications.allow(CALLS_PER_SLICE);
            }
        }
    }
}
