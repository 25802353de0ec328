package org.keelfs.it.system.cluster;

import static org.keelfs.it.system.host.VirtualTime.MS;
import static org.keelfs.it.system.host.VirtualTime.S;
import static org.keelfs.it.system.host.VirtualTime.US;

import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.it.system.host.Choices;
import org.keelfs.it.system.host.Journal;
import org.keelfs.it.system.host.Preemption;
import org.keelfs.it.system.host.SeededScheduler;
import org.keelfs.it.system.host.VirtualHost;
import org.keelfs.it.system.host.VirtualNetwork;
import org.keelfs.it.system.host.VirtualTime;

/**
 * Injects faults into the simulated cluster, chosen either by the seed or by a scene (a scripted
 * test). It also tracks which faults are in progress and when the last one ended, so that the
 * checks can tell expected errors and delays from bugs.
 */
public final class FaultInjector {
    /** The hosts that a random fault hits. */
    public enum Target {
        NODE,
        LEADER,
        ANY_SERVER,

        /** All metadata servers and storage nodes at once, as in a power failure of their rack. */
        ALL_SERVERS,
        MOUNT
    }

    /** A fault in progress. */
    public final class Injected implements AutoCloseable {
        private final String description;
        private final List<? extends ClusterMember> victims;
        private final List<Runnable> repairs = new ArrayList<>();
        private final List<MountHost> absent = new ArrayList<>();
        private final FaultKind kind;
        private final long beganNs = VirtualTime.now();

        /** Whether the disk is full, or the host cannot report that it has space again. */
        private final boolean looksFull;

        private Injected(FaultKind kind, List<? extends ClusterMember> victims) {
            this.kind = kind;
            this.victims = victims;
            this.description = kind + " " + victims;
            this.looksFull =
                    kind == FaultKind.FULL_DISK
                            // A split cuts the leader off before the next heartbeat of the nodes.
                            || (kind == FaultKind.SPLIT && wasFullSince(beganNs - 3 * S))
                            || victims.stream()
                                    .anyMatch(
                                            each ->
                                                    each instanceof ServerHost server
                                                            && server.hasBeenFull());
        }

        /** Ends the fault, restarts killed daemons, and waits until absent mounts have resumed. */
        @Override
        public void close() {
            if (!active.contains(this)) {
                return;
            }
            repairs.forEach(Runnable::run);
            if (kind.kills()) {
                victims.forEach(ClusterMember::start);
            }
            journal.add("END OF " + description);
            active.remove(this);
            lastEndNs = VirtualTime.now();
            lastFullNs = looksFull ? lastEndNs : lastFullNs;
            absent.forEach(MountHost::endAbsence);
        }
    }

    private final SimulatedCluster cluster;
    private final Journal journal;
    private final VirtualNetwork network;
    private final SplittableRandom random;
    private final int level;
    private final List<FaultKind> kinds;
    private final List<Target> targets;
    private final boolean oneWriter;
    private final List<Injected> active = new ArrayList<>();
    private int count;
    private long lastEndNs;
    private long lastFullNs = Long.MIN_VALUE;

    public FaultInjector(SimulatedCluster cluster, Choices choices, Journal journal) {
        this.cluster = cluster;
        this.journal = journal;
        this.network = SeededScheduler.active().network();
        this.random = choices.random("faults");
        this.level = choices.level();
        int percent = level == 0 ? 0 : 35;
        this.kinds =
                choices.subset("faults", FaultKind.class, List.of(FaultKind.values()), percent);
        this.targets = choices.subset("targets", Target.class, List.of(Target.values()), 50);
        if (level == 2 && !choices.isOverridden("targets")) {
            targets.addAll(List.of(Target.MOUNT, Target.MOUNT));
        }
        this.oneWriter = choices.flag("one-writer", level == 2 ? 20 : 0);
        choices.exclude("faults", kinds, _ -> level == 0, "level=1 or level=2");
        if (level == 1 && targets.equals(List.of(Target.MOUNT))) {
            choices.exclude("faults", kinds, FaultKind::silences, "level=2 to hit a mount");
        }
    }

    /**
     * Whether only the first mount changes anything. It then has no conflicts, and so must lose
     * nothing even if it is suspended.
     */
    public boolean hasOneWriter() {
        return oneWriter;
    }

    /** The number of faults so far. */
    public int count() {
        return count;
    }

    /** The time since which no fault has been in progress. */
    public long calmSinceNs() {
        return active.isEmpty() ? lastEndNs : VirtualTime.now();
    }

    /**
     * Whether every fault since the given time began after that time, is still in progress, and
     * affects a mount.
     */
    public boolean hasOnlyNewFaultsOfMountsSince(long sinceNs) {
        return lastEndNs < sinceNs
                && !wasFullSince(0)
                && active.stream()
                        .allMatch(
                                each ->
                                        each.beganNs >= sinceNs
                                                && each.victims.getFirst() instanceof MountHost);
    }

    /** Whether a disk has been full at some moment since this time. */
    public boolean wasFullSince(long sinceNs) {
        return lastFullNs >= sinceNs || active.stream().anyMatch(each -> each.looksFull);
    }

    /**
     * Begins one of the faults that this seed has enabled. Returns null if none is compatible with
     * the faults in progress.
     *
     * @param mount the victim if the fault hits a mount; null for any mount
     */
    public @Nullable Injected beginRandom(@Nullable MountHost mount) {
        for (int attempt = 0; attempt < 50 && !kinds.isEmpty() && !targets.isEmpty(); attempt++) {
            FaultKind kind = any(kinds);
            Target target = any(targets);
            List<? extends ClusterMember> victims =
                    switch (target) {
                        case NODE -> List.of(any(cluster.nodes()));
                        case LEADER -> List.of(cluster.leader());
                        case ANY_SERVER -> List.of(any(cluster.servers()));
                        case ALL_SERVERS ->
                                Stream.concat(cluster.servers().stream(), cluster.nodes().stream())
                                        .toList();
                        case MOUNT -> List.of(mount != null ? mount : any(cluster.mounts()));
                    };
            if (isPossible(kind, target) && isAllowed(kind, victims)) {
                return begin(kind, victims);
            }
        }
        return null;
    }

    private <T> T any(List<T> list) {
        return list.get(random.nextInt(list.size()));
    }

    private boolean isPossible(FaultKind kind, Target target) {
        return switch (target) {
            case NODE -> kind != FaultKind.SPLIT;
            case LEADER, ANY_SERVER -> kind != FaultKind.SPLIT && kind != FaultKind.CUT_DATA_PATH;
            case ALL_SERVERS -> kind.kills();
            case MOUNT -> !kind.hitsDisk() && !(oneWriter && kind.kills());
        };
    }

    /**
     * Two storage nodes may fail together only if both are killed. With other faults, the metadata
     * server would not know why a mount cannot store its data, and would legitimately suspend it.
     */
    private boolean isAllowed(FaultKind kind, List<? extends ClusterMember> victims) {
        for (Injected other : active) {
            boolean sameHost = other.victims.stream().anyMatch(victims::contains);
            boolean twoNodes = hasNode(victims) && hasNode(other.victims);
            if (kind != FaultKind.RESET
                    && (sameHost || (twoNodes && !(kind.kills() && other.kind.kills())))) {
                return false;
            }
        }
        return level == 2 || endangered(kind, victims).isEmpty();
    }

    private boolean hasNode(List<? extends ClusterMember> members) {
        return cluster.nodes().stream().anyMatch(members::contains);
    }

    /** The mounts that may lose their sessions by a fault. */
    private List<MountHost> endangered(FaultKind kind, List<? extends ClusterMember> victims) {
        boolean cutsTheOnlyServer =
                kind.partitions()
                        && kind != FaultKind.CUT_FROM_SERVERS
                        && cluster.servers().size() == 1
                        && (kind == FaultKind.SPLIT || victims.contains(cluster.leader()));
        return cluster.mounts().stream()
                .filter(mount -> cutsTheOnlyServer || (kind.silences() && victims.contains(mount)))
                .filter(MountHost::isMounted)
                .toList();
    }

    /** Begins a fault of one host. */
    public Injected begin(FaultKind kind, ClusterMember victim) {
        return begin(kind, List.of(victim));
    }

    /** Begins the same fault on several hosts at once. */
    public Injected begin(FaultKind kind, List<? extends ClusterMember> victims) {
        var fault = new Injected(kind, victims);
        register(fault);
        fault.absent.addAll(endangered(kind, victims));
        fault.absent.forEach(MountHost::beginAbsence);
        victims.forEach(victim -> fault.repairs.add(apply(kind, victim)));
        return fault;
    }

    /**
     * Registers a fault that a scene makes by itself, so that the checks know of it.
     *
     * @param kind the most similar kind
     * @param repair ends the fault
     */
    public Injected beginCustom(FaultKind kind, ClusterMember victim, Runnable repair) {
        var fault = new Injected(kind, List.of(victim));
        register(fault);
        fault.absent.addAll(endangered(kind, fault.victims));
        fault.absent.forEach(MountHost::beginAbsence);
        fault.repairs.add(repair);
        return fault;
    }

    /**
     * Replaces the process of a mount, as {@code keelfs mount --restart} does. This excuses no
     * error.
     *
     * @return why the mount continues with its old process, or an empty string
     */
    public String restart(MountHost mount) {
        try (Injected _ = beginCustom(FaultKind.RESET, mount, () -> {})) {
            return mount.mounted().restart(Long.MAX_VALUE);
        }
    }

    /** Like {@link #crash(MountHost)}, but in the middle of one of the process's next steps. */
    public void crashInStep(MountHost mount, int step) {
        Preemption.stopAfter(mount.process(), step, S);
        crash(mount);
    }

    /**
     * Kills the process of a mount, and returns when another one has taken over. This excuses no
     * error.
     */
    public void crash(MountHost mount) {
        crash(mount, Long.MAX_VALUE);
    }

    /**
     * Like {@link #crash(MountHost)}, but also kills the successor if it needs more than this time.
     */
    public void crash(MountHost mount, long againAfterNs) {
        try (Injected _ = beginCustom(FaultKind.RESET, mount, () -> {})) {
            mount.mounted().replace(againAfterNs);
        }
    }

    /**
     * Restarts a random mount, if the faults in progress allow it. Its process may crash instead,
     * or one of its processes may crash during the restart.
     */
    public void restartRandomMount(SplittableRandom chance) {
        MountHost mount = cluster.mounts().get(chance.nextInt(cluster.mounts().size()));
        List<Injected> own = active.stream().filter(each -> each.victims.contains(mount)).toList();
        if (!mount.isMounted() || own.stream().anyMatch(each -> each.kind.kills())) {
            return;
        }
        if (chance.nextInt(4) == 0) {
            boolean isCalm = count == 0 || calmSinceNs() < VirtualTime.now() - 30 * S;
            int faultsBefore = count;
            String failure = restart(mount);
            journal.check(
                    failure.isEmpty() || !isCalm || count > faultsBefore + 1 || wasFullSince(0),
                    "a restart fails without a fault",
                    () -> mount + ": " + failure);
            return;
        }
        try (Injected _ = beginCustom(FaultKind.RESET, mount, () -> {})) {
            long againNs =
                    chance.nextBoolean()
                            ? Long.MAX_VALUE
                            : VirtualTime.between(chance, 100 * US, S);
            if (chance.nextInt(4) == 0) {
                var _ = mount.mounted().restart(VirtualTime.between(chance, MS, S));
            } else {
                Preemption.stopAfter(mount.process(), chance.nextInt(1, 40), S);
                mount.mounted().replace(againNs);
            }
        }
    }

    private void register(Injected fault) {
        journal.add("FAULT " + fault.description);
        active.add(fault);
        count++;
    }

    /** Returns the action that ends the fault. */
    private Runnable apply(FaultKind kind, ClusterMember victim) {
        VirtualHost host = victim.host();
        return switch (kind) {
            case KILL -> {
                victim.kill();
                yield () -> {};
            }
            case POWER_CUT -> {
                victim.kill();
                host.cutPower();
                yield cut(host, _ -> true);
            }
            case PAUSE -> {
                var paused = victim.process();
                paused.setPaused(true);
                yield () -> paused.setPaused(false);
            }
            case ISOLATE -> cut(host, _ -> true);
            case ONE_WAY -> {
                boolean outgoing = random.nextBoolean();
                yield network.partition((from, to) -> host.equals(outgoing ? from : to));
            }
            case CUT_FROM_SERVERS -> cut(host, among(cluster.servers()));
            case CUT_DATA_PATH ->
                    cut(
                            host,
                            among(
                                    victim instanceof MountHost
                                            ? cluster.nodes()
                                            : cluster.mounts()));
            case SPLIT -> {
                Predicate<VirtualHost> inside = among(List.of(victim, cluster.leader()));
                yield network.partition((from, to) -> inside.test(from) != inside.test(to));
            }
            case PACKET_LOSS -> network.losePackets(host);
            case RESET -> {
                for (int i = 0; i < 10; i++) {
                    resetSoon(host, 500 * MS);
                }
                yield () -> {};
            }
            case SLOW_DISK -> slowDown(host, VirtualTime.between(random, 20 * MS, 3 * S));
            case HUNG_DISK -> slowDown(host, Long.MAX_VALUE);
            case FULL_DISK -> {
                cluster.expectError("not flushed"); // A snapshot fails, and the data stays dirty.
                // A recall drops bytes whose writer has got ENOSPC.
                cluster.expectError("not yet written are lost: no layout");
                yield ((ServerHost) victim)
                        .fillDisk(random.nextBoolean() ? 0 : random.nextLong(300 << 20));
            }
            case CLOCK_STEP -> {
                long stepNs =
                        VirtualTime.between(random, S, 600 * S) * (random.nextBoolean() ? 1 : -1);
                host.stepWallClock(stepNs);
                yield () -> host.stepWallClock(-stepNs);
            }
        };
    }

    private static Predicate<VirtualHost> among(List<? extends ClusterMember> members) {
        return host -> members.stream().anyMatch(member -> member.host().equals(host));
    }

    private Runnable cut(VirtualHost host, Predicate<VirtualHost> others) {
        return network.partition(
                (from, to) ->
                        (from.equals(host) && others.test(to))
                                || (to.equals(host) && others.test(from)));
    }

    private static Runnable slowDown(VirtualHost host, long extraNs) {
        host.disk().setExtraSync(extraNs);
        return () -> host.disk().setExtraSync(0);
    }

    /** Resets one connection of a host, at a random moment within this time. */
    public void resetSoon(VirtualHost host, long withinNs) {
        SeededScheduler.active()
                .after(
                        VirtualTime.between(random, 10 * US, withinNs),
                        () -> {
                            journal.add("RESET " + network.resetConnection(random, host::equals));
                            count++;
                            lastEndNs = VirtualTime.now();
                        });
    }
}
