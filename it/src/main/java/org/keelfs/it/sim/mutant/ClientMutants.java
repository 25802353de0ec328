package org.keelfs.it.sim.mutant;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.keelfs.it.sim.SimRules;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.register.ChunkGrant;
import org.keelfs.register.ChunkSession;
import org.keelfs.register.CounterSource;
import org.keelfs.register.ReadPlan;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.Round;
import org.keelfs.register.RoundTimes;
import org.keelfs.register.SealPlan;
import org.keelfs.register.SealRound;
import org.keelfs.register.SharedReadRound;
import org.keelfs.register.SharedWriteRound;
import org.keelfs.register.StampMap;
import org.keelfs.register.StampRun;
import org.keelfs.register.WholeChunk;
import org.keelfs.replicaset.CatchUp;

/** Clients that break one rule. */
final class ClientMutants {
    private ClientMutants() {}

    /** Another session object. */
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

    /** Goes on in the epoch of another writer, but not above its timestamps. */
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

    /** A counter above what was seen, but not above this session's own. */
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
        private final Map<RegisterRequest, Integer> sent = new HashMap<>();

        @Override
        public RegisterRequest sent(
                Round<?> round, @Nullable ChunkSession session, RegisterRequest request) {
            return round instanceof SharedWriteRound
                            && session != null
                            && request instanceof RegisterRequest.Write write
                            && sent.merge(write, 1, Integer::sum)
                                    > session.grant().set().nodes().size()
                    ? withNewTimestamp(write, session)
                    : request;
        }
    }

    private static RegisterRequest withNewTimestamp(
            RegisterRequest.Write write, ChunkSession session) {
        return new RegisterRequest.Write(
                write.chunk(),
                write.epoch(),
                write.run(),
                session.nextTimestamp(),
                write.payload());
    }

    /** Imposes a value under a timestamp of the reader. */
    static final class ImposesWithNewTimestamp extends SimRules {
        @Override
        public RegisterRequest sent(
                Round<?> round, @Nullable ChunkSession session, RegisterRequest request) {
            return round instanceof SharedReadRound
                            && session != null
                            && request instanceof RegisterRequest.Write write
                    ? withNewTimestamp(write, session)
                    : request;
        }
    }

    /** An INSTALL that answered HAVE is taken for applied. */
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

    /** OPEN after the first INSTALL. */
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

    /** STALE or UNSEALED counts as an acknowledgement. */
    static final class RefusalCounts extends SimRules {
        private final Class<? extends RegisterReply> refusal;

        RefusalCounts(Class<? extends RegisterReply> refusal) {
            this.refusal = refusal;
        }

        @Override
        public RegisterReply atClient(RegisterRequest request, RegisterReply reply) {
            if (!refusal.isInstance(reply)) {
                return reply;
            }
            return switch (request) {
                case RegisterRequest.Write _ -> new RegisterReply.Stored(0, null);
                case RegisterRequest.Probe _ -> new RegisterReply.ProbeOk();
                default -> reply;
            };
        }
    }

    /** Asks any replica for bytes, whatever it missed. */
    static final class ReadsFromAny extends SimRules {
        @Override
        public List<NodeId> sources(ReadPlan.Part part, ReplicaSet set) {
            return set.nodes();
        }
    }
}
