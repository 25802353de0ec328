package org.keelfs.it.sim.mutant;

import java.util.function.Consumer;
import java.util.function.Supplier;
import org.keelfs.it.sim.SimCluster;
import org.keelfs.it.sim.SimOptions;
import org.keelfs.it.sim.SimRules;
import org.keelfs.register.RegisterReply;

/**
 * The deliberately broken variants of the protocol, each with a scenario that exposes its bug
 * (DESIGN, "How it is tested"). Each variant breaks one rule and must be caught within some seeds
 * of its scenario. The simulator has no real store, so the store's variants are in BrokenStoreTest.
 */
public enum Mutant {
    /** Nothing is broken. */
    NONE(SimRules::new, o -> {}),

    NEW_TIMESTAMP_ON_RETRY(ClientMutants.NewTimestampOnRetry::new, Mutant::shared),
    ACKNOWLEDGES_BEFORE_DURABLE(() -> new NodeMutants.RepliesBeforeDurable(true), Mutant::crashes),
    ANSWERS_THAT_STORE_NOTHING_AT_ONCE(
            () -> new NodeMutants.RepliesBeforeDurable(false),
            o -> {
                crashes(o);
                o.duplicatePercent = 50;
            }),
    OLD_COPY_VOTES(
            NodeMutants.OldCopyVotes::new,
            o -> {
                losses(o);
                o.oldCopyPercent = 40;
            }),
    IMPOSES_WITH_NEW_TIMESTAMP(ClientMutants.ImposesWithNewTimestamp::new, Mutant::shared),
    FENCES_ON_THE_VALUES_EPOCH(NodeMutants.FencesOnTheValuesEpoch::new, Mutant::losses),
    NO_TOMBSTONE(
            NodeMutants.NoTombstone::new,
            o -> {
                truncations(o);
                o.truncatePercent = 15;
                o.spareNodes = 3;
                o.setChangePercent = 60;
            }),
    TIMESTAMP_REUSED_BY_TWO_THREADS(
            ClientMutants.CounterReused::new,
            o -> {
                shared(o);
                o.threadsPerClient = 3;
                o.operationsPerClient = 12;
            }),
    TIMESTAMP_REUSED_AFTER_RESTART(
            ClientMutants.CounterReused::new,
            o -> {
                shared(o);
                o.deadlineNs = 30_000;
                o.interruptPercent = 100; // The next write meets a value in doubt.
            }),
    HINT_KEPT_OVER_A_WRITER(ServerMutants.HintOutlivesWriter::new, Mutant::losses),
    HANDED_OVER_WITH_A_REPLICA_THAT_MISSED(
            () -> new ClientMutants.WithSession(ClientMutants.HandsOverWithMisses::new),
            o -> {
                losses(o);
                o.hints = 100;
                o.resumePercent = 100;
            }),
    TAKEN_OVER_WITH_LOW_COUNTERS(
            () -> new ClientMutants.WithSession(ClientMutants.TakesOverBelow::new),
            o -> {
                o.hints = 100;
            }),
    MISSED_RUNS_FORGOTTEN_AT_ANY_OK(
            () -> new ClientMutants.WithSession(ClientMutants.ForgetsAtAnyOk::new), Mutant::alone),
    CATCH_UP_FROM_A_REPLICA_THAT_MISSED(
            () -> new ClientMutants.WithSession(ClientMutants.CopiesFromWhoMissed::new),
            o -> {
                alone(o);
                o.replicas = 5;
            }),
    HAVE_TAKEN_FOR_APPLIED(
            ClientMutants.HaveTakenForApplied::new,
            o -> {
                alone(o);
                o.latePercent = 50;
                o.healerPercent = 90;
                o.operationsPerClient = 30;
                o.faultSteps = 24;
            }),
    SEALER_STARTS_OVER(() -> new ServerMutants.SealsTwice(true), Mutant::doubts),
    SET_CHANGE_COMMITTED_LATE(ServerMutants.CommitsLate::new, Mutant::setChanges),
    READS_VALUES_IN_DOUBT(
            () -> new ClientMutants.WithSession(ClientMutants.ShowsDoubtful::new), Mutant::doubts),
    DROPPED_WITHOUT_FENCE(ServerMutants.DropsWithoutFence::new, Mutant::truncations),
    DROPPED_WITHOUT_FLOOR(NodeMutants.NoFloor::new, Mutant::truncations),
    TRIM_AS_DELETION(
            NodeMutants.TrimAsDeletion::new,
            o -> {
                losses(o);
                o.trimPercent = 30;
                o.writePercent = 30;
                o.duplicatePercent = 30;
                o.latePercent = 20;
            }),
    STALE_COUNTS(
            () -> new ClientMutants.RefusalCounts(RegisterReply.Stale.class), Mutant::evictions),
    UNSEALED_COUNTS(
            () -> new ClientMutants.RefusalCounts(RegisterReply.Unsealed.class), Mutant::losses),
    TWO_SEALERS(
            () -> new ServerMutants.SealsTwice(false),
            o -> {
                doubts(o);
                o.clients = 3;
                o.shared = true;
            }),
    READS_BEFORE_OPEN(ClientMutants.OpensEarly::new, Mutant::losses),
    READS_FROM_A_REPLICA_THAT_MISSED(
            () -> new ClientMutants.WithSession(ClientMutants.ReadsFromAny::new), Mutant::alone),
    READS_ONE_REPLICA_WITHOUT_A_LEASE(ClientMutants.IgnoresLease::new, Mutant::partitions),
    LAYOUT_OUTLIVES_ITS_GRANT(ClientMutants.KeepsLayout::new, Mutant::grantedLayouts),
    SET_COMMITTED_BEFORE_INSTALL(ServerMutants.CommitsBeforeInstall::new, Mutant::setChanges),
    REPLICA_LEFT_BEHIND(ServerMutants.HealsMajority::new, Mutant::losses),
    PULL_OVERWRITES_A_NEWER_VALUE(NodeMutants.PullOverwrites::new, Mutant::pullsAlone),
    PULL_SEALS_THE_REPLICA(() -> new NodeMutants.PullLeavesWrongState(true), Mutant::pulls),
    PULL_WITHOUT_A_PROMISE(() -> new NodeMutants.PullLeavesWrongState(false), Mutant::pulls),
    PULL_AFTER_A_LATER_PROMISE(NodeMutants.PullIgnoresPromise::new, Mutant::pulls),
    PULL_FROM_AN_OLDER_SEAL(
            NodeMutants.PullFromOlderSeal::new,
            o -> {
                pulls(o);
                doubts(o);
                o.writePercent = 20;
            }),
    SHED_RUN_COUNTS(
            ClientMutants.ShedRunCounts::new,
            o -> {
                alone(o);
                o.shedPercent = 100;
            }),
    INSTALL_HALF_APPLIED(
            NodeMutants.InstallHalfApplied::new,
            o -> {
                crashes(o);
                o.healerPercent = 60;
                o.deadlineNs = 40_000;
            }),

    COPY_SEALED_IN_THE_OPERATIONS_EPOCH(NodeMutants.CopySealedTooHigh::new, Mutant::copies),
    COPY_OF_A_REPLICA_THAT_MISSED(
            NodeMutants.CopiesFromWhoMissed::new,
            o -> {
                copies(o);
                o.deadlineNs = 30_000; // Writes end in doubt.
            }),
    VOTES_BEFORE_IT_COPIED(NodeMutants.VotesBeforeItCopied::new, Mutant::copies),
    ORIGIN_DROPPED_BEFORE_THE_COPY_IS_OPEN(ServerMutants.DropsOrigin::new, Mutant::copies),

    NEW_TIMESTAMP_AFTER_STALE(
            DeviceMutants.NewTimestampAfterStale::new,
            o -> {
                shared(o);
                o.clients = 3;
                o.setChangePercent = 60;
                o.spareNodes = 1;
            }),
    HOST_KEEPS_A_FROZEN_CHUNK(DeviceMutants.KeepsFrozen::new, Mutant::snapshots),
    HOST_KEEPS_AN_ABSENT_CHUNK(DeviceMutants.KeepsAbsent::new, Mutant::shared),
    DRAW_KEEPS_THE_VERSION(DeviceMutants.DrawKeepsVersion::new, Mutant::mounted),
    SHARED_EPOCH_WITHOUT_RECALL(DeviceMutants.DrawsWithoutRecall::new, Mutant::mounted),
    CHUNK_REOPENED_BEFORE_ALL_ARE_FROZEN(
            DeviceMutants.SnapshotByChunks::new,
            o -> {
                snapshots(o);
                o.chunks = 2;
                o.writePercent = 80;
                o.freezePercent = 40;
            }),
    /** Nothing is broken, and the clients also pack. */
    NONE_WITH_PACKS(SimRules::new, SimOptions::addPackers),
    PACK_COMMITTED_IN_ANY_EPOCH(PackMutants.IgnoresEpoch::new, SimOptions::addPackers),
    TAKEN_OVER_AFTER_THE_FREEZE(
            PackMutants.TakesOverAfterFreeze::new,
            o -> {
                o.addPackers();
                o.hints = 100;
            }),
    PACK_COMMITTED_WITH_K_FRAGMENTS(
            PackMutants.CommitsWithK::new,
            o -> {
                o.addPackers();
                o.crashPercent = 40;
                o.writePercent = 15;
            }),
    REPLICAS_DROPPED_BEFORE_THE_SYNC(PackMutants.DropsBeforeSync::new, SimOptions::addPackers),
    REPORT_DROPS_A_PENDING_FRAGMENT(PackMutants.DropsPending::new, SimOptions::addPackers),
    HOLE_READ_FROM_THE_PACK(PackMutants.HoleFromPack::new, SimOptions::addPackers),
    SILENT_REPLICAS_READ_AS_UNWRITTEN(
            PackMutants.SilenceIsUnwritten::new,
            o -> {
                o.addPackers();
                o.lossPercent = 10;
                o.isolatePercent = 30;
                o.deadlineNs = 25_000;
            }),
    FRAGMENT_SWAPPED_WITHOUT_ITS_HASH(PackMutants.SwapsWithoutHash::new, SimOptions::addPackers),
    COPY_FORGETS_THE_PACK(
            PackMutants.CopyForgetsPack::new,
            o -> {
                o.addPackers();
                o.copyPercent = 60;
            }),
    /** Nothing is broken, and the volume gets snapshots. */
    NONE_WITH_SNAPSHOTS(SimRules::new, SimOptions::addSnapshots),
    NONE_WITH_PACKS_AND_SNAPSHOTS(
            SimRules::new,
            o -> {
                o.addPackers();
                o.addSnapshots();
            }),
    FROZEN_BY_REFERENCES_ALONE(SnapshotMutants.FreezesByReferences::new, SimOptions::addSnapshots),
    LAYOUTS_DURING_THE_HOLD(
            SnapshotMutants.HoldsNothing::new,
            o -> {
                o.addSnapshots();
                o.shared = true;
                o.thinkNs = 20_000;
                o.operationsPerClient = 30;
            }),
    YIELD_KEEPS_LAYOUTS(SnapshotMutants.KeepsLayouts::new, SimOptions::addSnapshots),
    YIELD_KEEPS_LATE_LAYOUTS(
            SnapshotMutants.KeepsLateLayouts::new,
            o -> {
                o.addSnapshots();
                o.shared = true;
                o.clients = 1;
                o.chunks = 2;
                o.threadsPerClient = 3;
                o.operationsPerClient = 50;
                o.writePercent = 90;
            }),
    NEW_SESSION_KEEPS_LAYOUTS(
            SnapshotMutants.KeepsLayoutsOfEndedSession::new,
            o -> {
                o.addSnapshots();
                o.shared = true;
                o.clientCrashPercent = 20;
            }),
    /** Nothing is broken, and the number of replicas changes beside snapshots. */
    NONE_WITH_RESIZES(
            SimRules::new,
            o -> {
                o.addSnapshots();
                o.resizes = true;
                o.setChangePercent = 40;
                o.spareNodes = 2;
                o.wipePercent = 0;
                o.damagePercent = 0;
                o.oldCopyPercent = 0;
                o.pullPercent = 0;
            }),
    PROMISES_COUNTED_BY_THE_NEW_SIZE(ResizeMutants.CountsByNewSize::new, Mutant::resizes),
    JOINING_NODES_VOTE(ResizeMutants.JoiningNodesVote::new, Mutant::resizes),
    SURVIVOR_GETS_NO_INSTALL(ResizeMutants.LeavesSurvivorBehind::new, Mutant::resizes),
    DROPPED_BEFORE_THE_COMMIT(ResizeMutants.DropsBeforeCommit::new, Mutant::resizes),
    ORIGIN_CHANGES_UNDER_A_COPY(
            ResizeMutants.MovesOrigin::new,
            o -> {
                copies(o);
                resizes(o);
            }),
    /** Nothing is broken, and writers keep their capabilities. */
    NONE_WITH_FORMER_WRITERS(SimRules::new, Mutant::formerWriters),
    NODE_SEALS_ONE_PEER(ServerMutants.NodeSealsPeer::new, o -> o.pullPercent = 50),
    READS_IN_AN_EXPOSED_EPOCH(
            () -> new ServerMutants.IgnoresExposure(false), o -> o.keepsCapabilities = true),
    SNAPSHOT_KEEPS_AN_EXPOSED_EPOCH(
            () -> new ServerMutants.IgnoresExposure(true), Mutant::formerWriters),
    COPIED_WITHOUT_A_SEAL(SnapshotMutants.CopiesUnsealed::new, Mutant::unsettled),
    SNAPSHOT_READ_WITHOUT_A_SEAL(SnapshotMutants.ReadsUnsealed::new, Mutant::unsettled),
    TAKEN_OVER_AFTER_A_SNAPSHOTS_READER(
            SnapshotMutants.TakesOverAfterReader::new,
            o -> {
                o.addSnapshots();
                o.hints = 100;
                o.snapshotPauseNs = 40_000;
            });

    private final Supplier<SimRules> rules;
    private final Consumer<SimOptions> scenario;

    Mutant(Supplier<SimRules> rules, Consumer<SimOptions> scenario) {
        this.rules = rules;
        this.scenario = scenario;
    }

    /** Options of a run that shows this fault. Without a fault the seed chooses them. */
    public SimOptions options(long seed) {
        var options = isBroken() ? SimOptions.calm(seed) : SimOptions.of(seed);
        scenario.accept(options);
        return options;
    }

    private boolean isBroken() {
        return !name().startsWith(NONE.name());
    }

    /** Runs one seed. */
    public SimCluster.Result run(long seed, boolean tracing) {
        return SimCluster.run(seed, options(seed), rules.get(), tracing);
    }

    /**
     * Returns the first seed, counting from 1, with which this variant fails, or 0 if there is none
     * up to the limit.
     */
    public long caughtBy(long seedsMax) {
        for (long seed = 1; seed <= seedsMax; seed++) {
            if (run(seed, false).violation() != null) {
                return seed;
            }
        }
        return 0;
    }

    private static void losses(SimOptions o) {
        o.lossPercent = 15;
        o.isolatePercent = 60;
        o.latePercent = 5;
    }

    private static void pulls(SimOptions o) {
        losses(o);
        o.pullPercent = 100;
        o.slowDiskPercent = 10;
        o.latePercent = 15;
        o.sectors = 3;
        o.operationsPerClient = 20;
        o.faultSteps = 40;
    }

    private static void pullsAlone(SimOptions o) {
        pulls(o);
        o.clients = 1;
        o.operationsPerClient = 40;
    }

    private static void crashes(SimOptions o) {
        o.lossPercent = 20;
        o.crashPercent = 50;
        o.crashAfterReplyPerMille = 60;
    }

    private static void shared(SimOptions o) {
        losses(o);
        o.shared = true;
    }

    /** Two hosts and a mount. */
    private static void mounted(SimOptions o) {
        o.shared = true;
        o.mounted = true;
        o.clients = 3;
        o.latePercent = 5;
    }

    private static void snapshots(SimOptions o) {
        mounted(o);
        o.copyPercent = 40;
    }

    /** Evicted sessions keep running, unaware of their eviction. */
    private static void evictions(SimOptions o) {
        o.freezePercent = 50;
        o.isolatePercent = 20;
        o.lossPercent = 10;
        o.latePercent = 15;
        o.slowLinks = 2;
        o.termNs = 15_000;
        o.recallNs = 15_000;
        o.deadlineNs = 400_000;
        o.resumePercent = 100;
    }

    /** An evicted session reads, and some replica has not heard of the next epoch. */
    private static void partitions(SimOptions o) {
        o.leasedReads = true;
        o.partitionPercent = 20;
        o.termNs = 20_000;
        o.writePercent = 30;
        o.operationsPerClient = 25;
        o.faultSteps = 20;
    }

    private static void grantedLayouts(SimOptions o) {
        partitions(o);
        o.layoutsWithGrants = true;
    }

    private static void setChanges(SimOptions o) {
        losses(o);
        o.setChangePercent = 60;
        o.spareNodes = 3;
    }

    private static void resizes(SimOptions o) {
        setChanges(o);
        o.resizes = true;
        o.crashPercent = 10;
    }

    private static void truncations(SimOptions o) {
        evictions(o);
        o.isolatePercent = 0;
        o.lossPercent = 0;
        o.latePercent = 0;
        o.slowLinks = 0;
        o.freezePercent = 40;
        o.truncatePercent = 20;
        o.writePercent = 40;
        o.operationsPerClient = 18;
        o.faultSteps = 24;
    }

    /** Writes end in doubt, and stay so. */
    private static void doubts(SimOptions o) {
        losses(o);
        o.deadlineNs = 30_000;
        o.hints = 100;
        o.resumePercent = 0;
    }

    private static void copies(SimOptions o) {
        losses(o);
        o.copyPercent = 60;
        o.crashPercent = 30;
        o.clientCrashPercent = 20;
        o.operationsPerClient = 15;
        o.faultSteps = 20;
    }

    /** One client keeps its lease for long. */
    private static void alone(SimOptions o) {
        losses(o);
        o.clients = 1;
        o.sectors = 3;
        o.operationsPerClient = 20;
    }

    /** The replicas of a chunk differ when a snapshot is made. */
    private static void unsettled(SimOptions o) {
        o.addSnapshots();
        o.shared = true;
        o.writePercent = 70;
        o.lossPercent = 25;
        o.deadlineNs = 30_000;
        o.snapshotPauseNs = 30_000;
    }

    private static void formerWriters(SimOptions o) {
        o.addSnapshots();
        o.keepsCapabilities = true;
    }
}
