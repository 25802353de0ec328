package org.keelfs.it.sim.mutant;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.it.sim.SimRules;
import org.keelfs.metadata.layout.rules.ChunkChange;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.register.SealPlan;
import org.keelfs.register.SealRound;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Tables;

/** Metadata servers that break one rule while the number of replicas changes. */
final class ResizeMutants {
    private ResizeMutants() {}

    /** Requires promises only from a majority of the new set size. */
    static final class CountsByNewSize extends SimRules {
        @Override
        public SealRound setChange(SealPlan plan) {
            return new SealRound(plan) {
                @Override
                protected boolean suffices(List<NodeId> promised) {
                    return promised.size()
                            >= Math.min(plan.grant().set().majority(), plan.voters().size());
                }
            };
        }
    }

    /** Collects the promises from the nodes of the new replica set. */
    static final class JoiningNodesVote extends SimRules {
        @Override
        public SealRound setChange(SealPlan plan) {
            ReplicaSet to = plan.grant().set();
            return new SealRound(
                    new SealPlan(
                            plan.grant(),
                            to.size() > plan.voters().size() ? to : plan.voters(),
                            to.nodes(),
                            plan.hint(),
                            plan.times()));
        }
    }

    /** Only a majority of the remaining members is sealed. */
    static final class LeavesSurvivorBehind extends SimRules {
        @Override
        public SealRound setChange(SealPlan plan) {
            return new SealRound(
                    new SealPlan(plan.grant(), plan.voters(), plan.hint(), plan.times()));
        }
    }

    /** The leaving nodes drop their replicas before the commit. */
    static final class DropsBeforeCommit extends SimRules {
        @Override
        public boolean dropsBeforeCommit() {
            return true;
        }
    }

    /** A frozen chunk changes its set while a copy still needs it. */
    static final class MovesOrigin extends SimRules {
        @Override
        public @Nullable ChunkRow apply(ChunkChange change, Tables tables) {
            if (change instanceof ChunkChange.ChangeReplicas move
                    && tables.chunk(move.sealed().chunk()) instanceof ChunkRow origin
                    && origin.copies() > 0) {
                tables.putChunk(origin.withCopies(0));
                ChunkRow moved = change.apply(tables);
                tables.putChunk((moved == null ? origin : moved).withCopies(origin.copies()));
                return moved;
            }
            return change.apply(tables);
        }
    }
}
