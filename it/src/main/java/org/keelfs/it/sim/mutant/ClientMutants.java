package org.keelfs.it.sim.mutant;

import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.it.sim.SimRules;
import org.keelfs.model.NodeId;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.register.ChunkGrant;
import org.keelfs.register.ChunkSession;
import org.keelfs.register.CounterSource;
import org.keelfs.register.Digest;
import org.keelfs.register.ReadOutcome;
import org.keelfs.register.ReadRound;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.Round;
import org.keelfs.register.RoundEffects;
import org.keelfs.register.RoundTimes;
import org.keelfs.register.SealPlan;
import org.keelfs.register.SealRound;
import org.keelfs.register.SharedWriteRound;
import org.keelfs.register.StampMap;
import org.keelfs.register.StampRun;
import org.keelfs.register.WholeChunk;
import org.keelfs.register.WriteOutcome;
import org.keelfs.register.WriteRound;
import org.keelfs.replicaset.CatchUp;

/** Mutants of the client, each of which deliberately breaks one protocol rule. */
final class ClientMutants {
    private ClientMutants() {}

    /** Substitutes a different implementation of the chunk session. */
    static final class WithSession extends SimRules {
        private final Function<SessionParts, ChunkSession> maker;

        WithSession(Function<SessionParts, ChunkSession> maker) {
            this.maker = maker;
        }

        @Override
        public ChunkSession session(SessionParts parts) {
            return maker.apply(parts);
        }
    }

    /** Hands over a chunk of which some replica missed a run. */
    static final class HandsOverWithMisses extends SimRules.SimSession {
        HandsOverWithMisses(SimRules.SessionParts parts) {
            super(parts);
        }

        @Override
        public @Nullable WholeChunk handOver() {
            boolean may = grant().mode() == ChunkGrant.Mode.WRITE;
            return may ? WholeChunk.forReaders(grant().chunk(), grant().epoch(), null) : null;
        }
    }

    /**
     * Continues in the epoch of another writer, but without staying above that writer's timestamps.
     */
    static final class TakesOverBelow extends SimRules.SimSession {
        TakesOverBelow(SimRules.SessionParts parts) {
            super(
                    new SimRules.SessionParts(
                            parts.grant(),
                            parts.counters(),
                            parts.missedRunsMax(),
                            parts.created(),
                            parts.sealed(),
                            null));
        }
    }

    /** Forgets all that a replica missed when it acknowledges something. */
    static final class ForgetsAtAnyOk extends SimRules.SimSession {
        ForgetsAtAnyOk(SimRules.SessionParts parts) {
            super(parts);
        }

        @Override
        public void onAcknowledged(NodeId node, SectorRun run, Timestamp timestamp) {
            super.onAcknowledged(
                    node, grant().whole(), new Timestamp(Long.MAX_VALUE, Long.MAX_VALUE, 0));
        }
    }

    /** Copies from the replica that missed most, and forgets that the target misses the same. */
    static final class CopiesFromWhoMissed extends SimRules.SimSession {
        CopiesFromWhoMissed(SimRules.SessionParts parts) {
            super(parts);
        }

        @Override
        public List<NodeId> copySources(NodeId except) {
            return super.copySources(except).reversed();
        }

        @Override
        protected StampMap inheritedMisses(NodeId source) {
            return new StampMap();
        }
    }

    /** Shows values whose write is in flight or in doubt. */
    static final class ShowsDoubtful extends SimRules.SimSession {
        ShowsDoubtful(SimRules.SessionParts parts) {
            super(parts);
        }

        @Override
        public List<StampRun> unsettled(SectorRun run) {
            return List.of();
        }
    }

    /** Chooses a counter above the one that was seen, but not above this session's own. */
    static final class CounterReused extends SimRules {
        @Override
        public CounterSource counters() {
            return new CounterSource() {
                @Override
                public long nextAbove(long seen) {
                    return seen + 1;
                }
            };
        }
    }

    /** A write that is sent again gets a new timestamp, though others may have written since. */
    static final class NewTimestampOnRetry extends SimRules {
        @Override
        public Round<WriteOutcome> sharedWrite(ChunkSession session, SharedWriteRound round) {
            int firstWrites = session.grant().set().size();
            return new RestampingRound<>(round, session, firstWrites);
        }
    }

    /** Imposes a value under a timestamp of the reader. */
    static final class ImposesWithNewTimestamp extends SimRules {
        @Override
        public Round<ReadOutcome> sharedRead(
                ChunkSession session, SectorRun run, List<NodeId> order, RoundTimes times) {
            return new RestampingRound<>(super.sharedRead(session, run, order, times), session, 0);
        }
    }

    /** Treats an INSTALL as applied although the reply was HAVE. */
    static final class HaveTakenForApplied extends SimRules {
        @Override
        public CatchUp catchUp(ChunkSession session, NodeId target, RoundTimes times) {
            return new CatchUp(session, target, times) {
                @Override
                protected void onHave(long sealed) {
                    super.onHave(sealed);
                    session.onCaughtUp(target);
                }
            };
        }
    }

    /** Considers the chunk OPEN after the first INSTALL. */
    static final class OpensEarly extends SimRules {
        @Override
        public SealRound seal(SealPlan plan) {
            return new SealRound(plan) {
                @Override
                protected int openingQuorum() {
                    return 1;
                }
            };
        }
    }

    /** A write counts STALE or UNSEALED as an acknowledgement. */
    static final class RefusalCounts extends SimRules {
        private final Class<? extends RegisterReply> refusal;

        RefusalCounts(Class<? extends RegisterReply> refusal) {
            this.refusal = refusal;
        }

        @Override
        public WriteRound write(
                ChunkSession session, SectorRun run, @Nullable Payload payload, RoundTimes times) {
            return new WriteRound(session, run, session.nextTimestamp(), payload, times) {
                @Override
                public void onReply(
                        NodeId from,
                        RegisterRequest request,
                        RegisterReply reply,
                        long nowNs,
                        RoundEffects<WriteOutcome> out) {
                    var counted =
                            refusal.isInstance(reply)
                                    ? new RegisterReply.Stored(0, Digest.EMPTY)
                                    : reply;
                    super.onReply(from, request, counted, nowNs, out);
                }
            };
        }
    }

    /** A shed run counts as acknowledged. */
    static final class ShedRunCounts extends SimRules {
        @Override
        public WriteRound write(
                ChunkSession session, SectorRun run, @Nullable Payload payload, RoundTimes times) {
            return new WriteRound(session, run, session.nextTimestamp(), payload, times) {
                @Override
                public void onFailure(
                        NodeId from,
                        RegisterRequest request,
                        long nowNs,
                        RoundEffects<WriteOutcome> out) {
                    super.onFailure(from, request, nowNs, out);
                    if (isFinished()) {
                        session.onAcknowledged(from, run, request().timestamp());
                    }
                }
            };
        }
    }

    /** Asks any replica for bytes, whatever it missed. */
    static final class ReadsFromAny extends SimRules.SimSession {
        ReadsFromAny(SimRules.SessionParts parts) {
            super(parts);
        }

        @Override
        public boolean readable(NodeId node, SectorRun run) {
            return true;
        }
    }

    /** Accepts the reply of a single replica although the lease has expired. */
    static final class IgnoresLease extends SimRules {
        @Override
        public ReadRound.ReadLease readLease(ReadRound.ReadLease held) {
            return () -> true;
        }
    }

    /** Uses the layout of an earlier grant. */
    static final class KeepsLayout extends SimRules {
        @Override
        public <L> @Nullable L layoutOfGrant(@Nullable L earlier, @Nullable L present) {
            return earlier == null ? present : earlier;
        }
    }
}
