package org.keelfs.it.sim;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.layout.ChunkChange;
import org.keelfs.layout.Epochs;
import org.keelfs.layout.Fences;
import org.keelfs.layout.LayoutRules;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SectorRun;
import org.keelfs.namespace.ChunkRow;
import org.keelfs.namespace.Tables;
import org.keelfs.register.ChunkGrant;
import org.keelfs.register.ChunkSession;
import org.keelfs.register.CopySeal;
import org.keelfs.register.CounterSource;
import org.keelfs.register.ReadPlan;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.ReplicaEffects;
import org.keelfs.register.ReplicaRegister;
import org.keelfs.register.ReplicaTable;
import org.keelfs.register.Round;
import org.keelfs.register.RoundTimes;
import org.keelfs.register.SealPlan;
import org.keelfs.register.SealRound;
import org.keelfs.register.SharedReadRound;
import org.keelfs.register.WholeChunk;
import org.keelfs.replicaset.CatchUp;

/**
 * The correct decisions of a simulated cluster. A mutant overrides one of them. To change the
 * decision of a machine, the mutant returns a subclass of this machine.
 */
public class SimRules {
    /** A few rounds; longer than any deadline of the swarm. */
    protected static final long SEAL_TIMEOUT_NS = 400_000;

    /** What the client's session object is made from. */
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

    public <R> ReplicaEffects<R> atDisk(ReplicaEffects<R> effects, ReplicaTable table) {
        return effects;
    }

    /** Whether tables are inconsistent on purpose, so that their invariants mean nothing. */
    public boolean breaksTables() {
        return false;
    }

    // ---- clients ----

    public ChunkSession session(SessionParts parts) {
        return new SimSession(parts);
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

    public RegisterReply atClient(RegisterRequest request, RegisterReply reply) {
        return reply;
    }

    /** The request that is really sent. The round takes the answer for that of its own request. */
    public RegisterRequest sent(
            Round<?> round, @Nullable ChunkSession session, RegisterRequest request) {
        return request;
    }

    /** The replicas that a read asks. */
    public List<NodeId> sources(ReadPlan.Part part, ReplicaSet set) {
        return part.sources();
    }

    public SharedReadRound sharedRead(
            ChunkSession session, SectorRun run, List<NodeId> order, RoundTimes times) {
        return new SharedReadRound(session, run, order, times);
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
    public SealRound setChange(ChunkGrant grant, ReplicaSet from, RoundTimes times) {
        return new SealRound(new SealPlan(grant, from, null, times));
    }
}
