package org.keelfs.it.sim.mutant;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.it.sim.SimRules;
import org.keelfs.lease.LeaseMode;
import org.keelfs.metadata.layout.rules.ChunkChange;
import org.keelfs.metadata.layout.rules.Epochs;
import org.keelfs.metadata.layout.rules.Fences;
import org.keelfs.metadata.layout.rules.LayoutDecision;
import org.keelfs.metadata.layout.rules.LayoutRules;
import org.keelfs.metadata.layout.rules.RequestedChunk;
import org.keelfs.metadata.layout.rules.Sealing;
import org.keelfs.model.InodeId;
import org.keelfs.register.Hint;
import org.keelfs.register.SealPlan;
import org.keelfs.register.SealRound;
import org.keelfs.register.WholeChunk;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.GarbageRow;
import org.keelfs.schema.Tables;
import org.keelfs.security.capability.CapabilityPermissions;

/** Deliberately broken metadata servers, each of which violates one protocol rule. */
final class ServerMutants {
    private ServerMutants() {}

    /** Keeps using the last hint indefinitely. */
    static final class HintOutlivesWriter extends SimRules {
        private @Nullable Hint last;

        @Override
        public SealRound seal(SealPlan plan) {
            last = plan.hint() == null ? last : plan.hint();
            return new SealRound(
                    new SealPlan(plan.grant(), plan.voters(), plan.whole(), last, plan.times()));
        }
    }

    /**
     * Seals an epoch twice: by two sessions, or by one that lost its state in between. The second
     * seal ignores the first.
     */
    static final class SealsTwice extends SimRules {
        private final boolean bySameSession;

        SealsTwice(boolean bySameSession) {
            this.bySameSession = bySameSession;
        }

        @Override
        public LayoutRules layoutRules() {
            return new LayoutRules(SEAL_TIMEOUT_NS) {
                @Override
                public LayoutDecision decide(
                        @Nullable ChunkRow row,
                        Ask ask,
                        @Nullable Sealing sealing,
                        boolean sealerLives,
                        long nowNs) {
                    var right = super.decide(row, ask, sealing, sealerLives, nowNs);
                    boolean again =
                            right == (bySameSession ? LayoutDecision.FRESH : LayoutDecision.WAIT)
                                    && row != null
                                    && !row.opened()
                                    && sealing != null
                                    && sealing.epoch() == row.epoch()
                                    && sealing.sealer().equals(ask.session()) == bySameSession;
                    return again ? LayoutDecision.CONTINUE_SEAL : right;
                }
            };
        }

        @Override
        public SealRound seal(SealPlan plan) {
            return new SealRound(plan) {
                @Override
                protected boolean sealedByAnother() {
                    return false;
                }
            };
        }
    }

    /** No chunk is fenced before it is dropped. */
    static final class DropsWithoutFence extends SimRules {
        @Override
        public Fences fences(Epochs epochs) {
            return new Fences(epochs) {
                @Override
                public List<ChunkChange> beforeChange(Tables tables, InodeId file) {
                    return List.of();
                }

                @Override
                public boolean mayDrop(GarbageRow row) {
                    return true;
                }
            };
        }
    }

    /** A change of the replica set is committed in whatever epoch the chunk is by now. */
    static final class CommitsLate extends SimRules {
        @Override
        public @Nullable ChunkRow apply(ChunkChange change, Tables tables) {
            if (change instanceof ChunkChange.ChangeReplicas(var sealed, _, var to)) {
                var row = tables.chunk(sealed.chunk());
                if (row != null) {
                    var late = WholeChunk.forReaders(row.id(), row.epoch(), sealed.digest());
                    return new ChunkChange.ChangeReplicas(late, row.replicas(), to).apply(tables);
                }
            }
            return change.apply(tables);
        }
    }

    /** The new replica set is committed before it has the chunk. */
    static final class CommitsBeforeInstall extends SimRules {
        @Override
        public SealRound setChange(SealPlan plan) {
            return new SealRound(plan) {
                @Override
                protected int openingQuorum() {
                    return 0;
                }

                @Override
                protected boolean awaitsJoining() {
                    return false;
                }
            };
        }
    }

    /** Replicas are healed only as far as a majority needs it. */
    static final class HealsMajority extends SimRules {
        @Override
        public SealRound seal(SealPlan plan) {
            return new SealRound(
                    new SealPlan(plan.grant(), plan.voters(), plan.hint(), plan.times()));
        }
    }

    /** Lets a copy drop its reference to the frozen chunk from which it originates. */
    static final class DropsOrigin extends SimRules {
        @Override
        public @Nullable ChunkRow apply(ChunkChange change, Tables tables) {
            var row = change.apply(tables);
            if (row != null && change instanceof ChunkChange.Copy(_, _, var frozen, _, _, _)) {
                var origin = tables.chunk(frozen);
                if (origin != null) {
                    tables.putChunk(origin.withReferences(origin.references() - 1));
                }
            }
            return row;
        }
    }

    /** A node may seal the peer from which it catches up. */
    static final class NodeSealsPeer extends SimRules {
        @Override
        public int rightsOfPeer() {
            return super.rightsOfPeer() | CapabilityPermissions.SEAL;
        }
    }

    /**
     * Continues the epoch of a former unprivileged writer, either for the live file or for a
     * snapshot.
     */
    static final class IgnoresExposure extends SimRules {
        private final boolean inSnapshot;

        IgnoresExposure(boolean inSnapshot) {
            this.inSnapshot = inSnapshot;
        }

        @Override
        public LayoutRules layoutRules() {
            return new LayoutRules(SEAL_TIMEOUT_NS) {
                @Override
                public LayoutDecision decide(
                        @Nullable ChunkRow row,
                        Ask ask,
                        @Nullable Sealing sealing,
                        boolean sealerLives,
                        long nowNs) {
                    boolean ignores =
                            ask.want().use() == RequestedChunk.Use.READ
                                    && ask.lease().mode() == LeaseMode.READ
                                    && ask.want().inode().isInSnapshot() == inSnapshot;
                    return super.decide(
                            row != null && ignores ? row.withFence() : row,
                            ask,
                            sealing,
                            sealerLives,
                            nowNs);
                }
            };
        }
    }
}
