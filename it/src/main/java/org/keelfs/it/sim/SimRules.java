package org.keelfs.it.sim;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.metadata.layout.rules.ChunkChange;
import org.keelfs.metadata.layout.rules.Epochs;
import org.keelfs.metadata.layout.rules.Fences;
import org.keelfs.metadata.layout.rules.FragmentSwaps;
import org.keelfs.metadata.layout.rules.LayoutRules;
import org.keelfs.metadata.layout.rules.PackDrafts;
import org.keelfs.metadata.layout.rules.PackRules;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.NodeId;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.register.ChunkGrant;
import org.keelfs.register.ChunkSession;
import org.keelfs.register.CopySeal;
import org.keelfs.register.CounterSource;
import org.keelfs.register.ReadOutcome;
import org.keelfs.register.ReadRound;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.ReplicaRegister;
import org.keelfs.register.ReplicaTable;
import org.keelfs.register.Round;
import org.keelfs.register.RoundTimes;
import org.keelfs.register.SealPlan;
import org.keelfs.register.SealRound;
import org.keelfs.register.SharedReadRound;
import org.keelfs.register.SharedWriteRound;
import org.keelfs.register.UncoveredSectors;
import org.keelfs.register.ValueRun;
import org.keelfs.register.WholeChunk;
import org.keelfs.register.WriteOutcome;
import org.keelfs.register.WriteRound;
import org.keelfs.replicaset.CatchUp;
import org.keelfs.replicaset.ReplicaPull;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Tables;
import org.keelfs.security.capability.CapabilityPermissions;

/**
 * Creates the production state machines for a simulated cluster. A mutant overrides a method to
 * substitute a broken subclass or decorator for one state machine.
 */
public class SimRules {
    /** A few rounds; longer than any deadline of the swarm. */
    protected static final long SEAL_TIMEOUT_NS = 400_000;

    /** The parts of the client's session object. */
    public record SessionParts(
            ChunkGrant grant,
            CounterSource counters,
            int missedRunsMax,
            boolean created,
            List<NodeId> sealed,
            @Nullable WholeChunk before) {}

    /** The session object with the simulator's small bound on missed runs. */
    public static class SimSession extends ChunkSession {
        public SimSession(SessionParts parts) {
            super(
                    parts.grant(),
                    parts.counters(),
                    parts.missedRunsMax(),
                    parts.created(),
                    parts.sealed(),
                    parts.before());
        }
    }

    /** Counters of one mount. */
    public CounterSource counters() {
        return new CounterSource();
    }

    // ---- storage nodes ----

    public <R> ReplicaRegister<R> replica(ReplicaTable table) {
        return new ReplicaRegister<>(table);
    }

    public ReplicaPull pull(RegisterRequest.Stamps question) {
        return new ReplicaPull(question);
    }

    /** The permissions of a node at the peers from which it catches up. */
    public int rightsOfPeer() {
        return CapabilityPermissions.OF_PEER;
    }

    /** Whether tables are inconsistent on purpose, so that their invariants mean nothing. */
    public boolean breaksTables() {
        return false;
    }

    // ---- clients ----

    public ChunkSession session(SessionParts parts) {
        return new SimSession(parts);
    }

    /** The lease as a read sees it. */
    public ReadRound.ReadLease readLease(ReadRound.ReadLease held) {
        return held;
    }

    /**
     * The layout that a client keeps for its next read. An earlier layout is discarded once it is
     * used or its grant ends.
     */
    public <L> @Nullable L layoutOfGrant(@Nullable L earlier, @Nullable L present) {
        return present;
    }

    public SealRound seal(SealPlan plan) {
        return new SealRound(plan);
    }

    public SealRound sealCopy(SealPlan plan) {
        return new CopySeal(plan);
    }

    public CatchUp catchUp(ChunkSession session, NodeId target, RoundTimes times) {
        return new CatchUp(session, target, times);
    }

    public WriteRound write(
            ChunkSession session, SectorRun run, @Nullable Payload payload, RoundTimes times) {
        return new WriteRound(session, run, session.nextTimestamp(), payload, times);
    }

    /** The round as a host runs it. */
    public Round<WriteOutcome> sharedWrite(ChunkSession session, SharedWriteRound round) {
        return round;
    }

    /** Repeats a host's write whose outcome is unknown (R6). */
    public SharedWriteRound repeat(ChunkSession session, ValueRun sent, RoundTimes times) {
        return SharedWriteRound.repeating(session, sent, times);
    }

    /**
     * Whether a host caches this layout reply for later reads.
     *
     * @param frozen null if there is no chunk
     */
    public boolean hostKeeps(@Nullable ChunkRow frozen) {
        return false;
    }

    /** How many chunks a snapshot freezes and clones before it returns its lease. */
    public int chunksUnderOneLease(int all) {
        return all;
    }

    public Round<ReadOutcome> sharedRead(
            ChunkSession session, SectorRun run, List<NodeId> order, RoundTimes times) {
        return new SharedReadRound(session, run, order, _ -> true, times);
    }

    // ---- metadata server ----

    public LayoutRules layoutRules() {
        return new LayoutRules(SEAL_TIMEOUT_NS);
    }

    /** Applies a change to the tables, as the log does. */
    public @Nullable ChunkRow apply(ChunkChange change, Tables tables) {
        return change.apply(tables);
    }

    public Fences fences(Epochs epochs) {
        return new Fences(epochs);
    }

    /** Seals the chunk on a new replica set, which is committed afterwards. */
    public SealRound setChange(SealPlan plan) {
        return new SealRound(plan);
    }

    /**
     * Whether the nodes that leave a replica set are told to drop the chunk before the change is
     * committed.
     */
    public boolean dropsBeforeCommit() {
        return false;
    }

    // ---- packs ----

    public PackRules packRules() {
        return new PackRules();
    }

    public PackDrafts drafts() {
        return new PackDrafts();
    }

    public UncoveredSectors uncovered(SectorRun run) {
        return new UncoveredSectors(run);
    }

    /**
     * The outcome of a read from replicas, as its client takes it.
     *
     * @param pack below the replicas, or 0
     */
    public ReadOutcome overPack(ReadOutcome outcome, long pack) {
        return outcome;
    }

    /** How many fragments must be acknowledged before a commit. */
    public int fragmentsForCommit(ErasureCode code) {
        return code.fragments();
    }

    /** Whether the replicas of a packed chunk stay until its commit is synced. */
    public boolean syncsBeforeDrops() {
        return true;
    }

    public FragmentSwaps swaps() {
        return new FragmentSwaps();
    }

    // ---- snapshots of the volume ----

    /** The tables as the server's state machines see them. */
    public Tables tables(Tables stored) {
        return stored;
    }

    /** Whether layouts wait while a snapshot is made. */
    public boolean holdsLayouts() {
        return true;
    }

    /**
     * The count of a client's YIELDs that a layout belongs to: either the count at its request or
     * the count at its reply.
     */
    public long yieldsBefore(long asked, long answered) {
        return asked;
    }

    /** Whether a client has to give up a writer's layout. */
    public boolean isYielded(long yieldsBefore, long yields) {
        return yieldsBefore != yields;
    }

    /** Whether the end of its session counts as a YIELD for a client. */
    public boolean yieldsWithItsSession() {
        return true;
    }
}
