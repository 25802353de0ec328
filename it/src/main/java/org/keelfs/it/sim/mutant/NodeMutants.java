package org.keelfs.it.sim.mutant;

import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.keelfs.it.sim.SimRules;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.register.Digest;
import org.keelfs.register.DropOutcome;
import org.keelfs.register.Membership;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.register.ReplicaEffects;
import org.keelfs.register.ReplicaRecord;
import org.keelfs.register.ReplicaRegister;
import org.keelfs.register.ReplicaState;
import org.keelfs.register.ReplicaTable;
import org.keelfs.register.SealPlan;
import org.keelfs.register.SealRound;
import org.keelfs.register.SectorHash;
import org.keelfs.register.ValueRun;
import org.keelfs.replicaset.ReplicaPull;

/** Mutants of the storage node, each of which deliberately breaks one protocol rule. */
final class NodeMutants {
    private NodeMutants() {}

    /** A replica that handles requests with faulty effects. */
    private static final class WrongReplica<R> extends ReplicaRegister<R> {
        private final UnaryOperator<ReplicaEffects<R>> fault;

        WrongReplica(ReplicaTable table, UnaryOperator<ReplicaEffects<R>> fault) {
            super(table);
            this.fault = fault;
        }

        @Override
        public void onRequest(
                R token, RegisterRequest request, Membership membership, ReplicaEffects<R> out) {
            super.onRequest(token, request, membership, fault.apply(out));
        }
    }

    /** Forwards all effects. Subclasses change one of them. */
    private static class Passing<R> implements ReplicaEffects<R> {
        final ReplicaEffects<R> real;

        Passing(ReplicaEffects<R> real) {
            this.real = real;
        }

        @Override
        public long append(ReplicaRecord record) {
            return real.append(record);
        }

        @Override
        public void reply(R request, RegisterReply reply, long position) {
            real.reply(request, reply, position);
        }

        @Override
        public void replyValues(R request, ChunkId chunk, SectorRun run, long position) {
            real.replyValues(request, chunk, run, position);
        }
    }

    /**
     * Sends replies without waiting for durability: either all replies, or only those to requests
     * that store nothing.
     */
    static final class RepliesBeforeDurable extends SimRules {
        private final boolean alsoOfAppends;

        RepliesBeforeDurable(boolean alsoOfAppends) {
            this.alsoOfAppends = alsoOfAppends;
        }

        @Override
        public <R> ReplicaRegister<R> replica(ReplicaTable table) {
            return new WrongReplica<R>(table, this::broken);
        }

        private <R> ReplicaEffects<R> broken(ReplicaEffects<R> effects) {
            return new Passing<>(effects) {
                private boolean appended;

                @Override
                public long append(ReplicaRecord record) {
                    appended = true;
                    return super.append(record);
                }

                private long position(long right) {
                    return appended && !alsoOfAppends ? right : 0;
                }

                @Override
                public void reply(R request, RegisterReply reply, long right) {
                    super.reply(request, reply, position(right));
                }

                @Override
                public void replyValues(R request, ChunkId chunk, SectorRun run, long right) {
                    super.replyValues(request, chunk, run, position(right));
                }
            };
        }
    }

    /** Values of older epochs are refused, in whatever epoch they come. */
    static final class FencesOnTheValuesEpoch extends SimRules {
        @Override
        public <R> ReplicaRegister<R> replica(ReplicaTable table) {
            return new ReplicaRegister<>(table) {
                @Override
                protected boolean fenced(RegisterRequest request, ReplicaState state) {
                    return switch (request) {
                        case RegisterRequest.Write write ->
                                write.timestamp().epoch() < state.promised();
                        case RegisterRequest.Install install ->
                                !install.fixes().isEmpty()
                                        && newest(install.fixes()) < state.promised();
                        default -> super.fenced(request, state);
                    };
                }
            };
        }

        private static long newest(List<ValueRun> fixes) {
            return fixes.stream().mapToLong(fix -> fix.timestamp().epoch()).max().orElse(0);
        }
    }

    /** An older copy of a store votes as if it were whole. */
    static final class OldCopyVotes extends SimRules {
        @Override
        public <R> ReplicaRegister<R> replica(ReplicaTable table) {
            return new ReplicaRegister<>(table) {
                @Override
                protected boolean isNonVoting(Membership membership) {
                    return false;
                }
            };
        }
    }

    /** A catch-up overwrites a value that was written concurrently. */
    static final class PullOverwrites extends SimRules {
        @Override
        public <R> ReplicaRegister<R> replica(ReplicaTable table) {
            return new ReplicaRegister<>(table) {
                @Override
                protected boolean catchesUp(Timestamp read, Timestamp inPlace) {
                    return true;
                }
            };
        }
    }

    /** A catch-up seals the replica in its epoch, or else promises nothing. */
    static final class PullLeavesWrongState extends SimRules {
        private final boolean seals;

        PullLeavesWrongState(boolean seals) {
            this.seals = seals;
        }

        @Override
        public <R> ReplicaRegister<R> replica(ReplicaTable table) {
            return new ReplicaRegister<>(table) {
                @Override
                public boolean onCatchUp(
                        ChunkId chunk, long epoch, List<ValueRun> values, ReplicaEffects<R> out) {
                    return super.onCatchUp(
                            chunk,
                            epoch,
                            values,
                            broken(out, seals ? epoch : promised(table, chunk)));
                }
            };
        }

        private <R> ReplicaEffects<R> broken(ReplicaEffects<R> out, long promised) {
            return new Passing<>(out) {
                @Override
                public long append(ReplicaRecord record) {
                    var put = (ReplicaRecord.Put) record;
                    var state =
                            new ReplicaState(
                                    put.state().status(),
                                    promised,
                                    seals ? promised : put.state().sealed(),
                                    put.state().digest());
                    return super.append(new ReplicaRecord.Put(put.chunk(), state, put.values()));
                }
            };
        }
    }

    private static long promised(ReplicaTable table, ChunkId chunk) {
        return table.state(chunk) instanceof ReplicaState state ? state.promised() : 0;
    }

    /** A catch-up continues after a later promise. */
    static final class PullIgnoresPromise extends SimRules {
        @Override
        public <R> ReplicaRegister<R> replica(ReplicaTable table) {
            return new ReplicaRegister<>(table) {
                @Override
                public boolean onCatchUp(
                        ChunkId chunk, long epoch, List<ValueRun> values, ReplicaEffects<R> out) {
                    return super.onCatchUp(
                            chunk, Math.max(epoch, promised(table, chunk)), values, out);
                }
            };
        }
    }

    /** A catch-up FETCHes from a member that has missed the seal. */
    static final class PullFromOlderSeal extends SimRules {
        @Override
        public ReplicaPull pull(RegisterRequest.Stamps question) {
            return new ReplicaPull(question) {
                @Override
                public void onStamps(NodeId from, RegisterReply.StampsAnswer answer) {
                    super.onStamps(
                            from,
                            new RegisterReply.StampsAnswer(
                                    answer.stamps(), question.epoch(), answer.digest()));
                }

                @Override
                public RegisterRequest read(SectorRun range) {
                    return new RegisterRequest.Fetch(question.chunk(), question.epoch(), range);
                }
            };
        }
    }

    /** A node forgets a chunk that lives on elsewhere. */
    static final class NoTombstone extends SimRules {
        @Override
        public <R> ReplicaRegister<R> replica(ReplicaTable table) {
            return new ReplicaRegister<>(table) {
                @Override
                public DropOutcome onDrop(
                        ChunkId chunk, long fencedEpoch, boolean tombstone, ReplicaEffects<R> out) {
                    return super.onDrop(chunk, tombstone ? 0 : fencedEpoch, false, out);
                }
            };
        }
    }

    /** A node that forgets a chunk does not raise its floor. */
    static final class NoFloor extends SimRules {
        @Override
        public <R> ReplicaRegister<R> replica(ReplicaTable table) {
            return new ReplicaRegister<>(table) {
                @Override
                public DropOutcome onDrop(
                        ChunkId chunk, long fencedEpoch, boolean tombstone, ReplicaEffects<R> out) {
                    return super.onDrop(chunk, tombstone ? fencedEpoch : 0, tombstone, out);
                }
            };
        }
    }

    /** A copy is made of a replica that missed the seal before the chunk was frozen. */
    static final class CopiesFromWhoMissed extends SimRules {
        @Override
        public <R> ReplicaRegister<R> replica(ReplicaTable table) {
            return new ReplicaRegister<>(table) {
                @Override
                public @Nullable Digest frozen(Membership.CopySource origin) {
                    return super.frozen(
                            new Membership.CopySource(origin.chunk(), 0, origin.createdEpoch()));
                }
            };
        }
    }

    /** A trim forgets the sector instead of keeping a hole with its timestamp. */
    static final class TrimAsDeletion extends SimRules {
        @Override
        public <R> ReplicaRegister<R> replica(ReplicaTable table) {
            return new WrongReplica<R>(table, this::broken);
        }

        private <R> ReplicaEffects<R> broken(ReplicaEffects<R> effects) {
            return new Passing<>(effects) {
                @Override
                public long append(ReplicaRecord record) {
                    return super.append(
                            record instanceof ReplicaRecord.Put put ? deleting(put) : record);
                }
            };
        }

        private static ReplicaRecord.Put deleting(ReplicaRecord.Put put) {
            var values = new ArrayList<ValueRun>();
            var digest = put.state().digest();
            for (ValueRun value : put.values()) {
                if (value.isHole()) {
                    digest = digest.xor(SectorHash.of(value.run(), value.timestamp()));
                    values.add(new ValueRun(value.run(), Timestamp.ZERO, null));
                } else {
                    values.add(value);
                }
            }
            return new ReplicaRecord.Put(put.chunk(), with(put.state(), digest), values);
        }

        private static ReplicaState with(ReplicaState state, Digest digest) {
            return new ReplicaState(state.status(), state.promised(), state.sealed(), digest);
        }
    }

    /** The seal of an INSTALL is one record, its values another. */
    static final class InstallHalfApplied extends SimRules {
        @Override
        public boolean breaksTables() {
            return true;
        }

        @Override
        public <R> ReplicaRegister<R> replica(ReplicaTable table) {
            return new WrongReplica<R>(table, this::broken);
        }

        private <R> ReplicaEffects<R> broken(ReplicaEffects<R> effects) {
            return new Passing<>(effects) {
                @Override
                public long append(ReplicaRecord record) {
                    if (record instanceof ReplicaRecord.Install(var chunk, var state, var fixes)
                            && !fixes.isEmpty()) {
                        var _ = super.append(new ReplicaRecord.State(chunk, state));
                    }
                    return super.append(record);
                }
            };
        }
    }

    /** A replica that copied claims to have taken part in the newest seal. */
    static final class CopySealedTooHigh extends SimRules {
        @Override
        public <R> ReplicaRegister<R> replica(ReplicaTable table) {
            return new ReplicaRegister<>(table) {
                private long epoch;

                @Override
                public boolean wantsCopy(RegisterRequest request, Membership membership) {
                    epoch = request.epoch();
                    return super.wantsCopy(request, membership);
                }

                @Override
                public void onCopy(
                        R token, RegisterRequest step, boolean first, ReplicaEffects<R> out) {
                    var high =
                            switch (step) {
                                case RegisterRequest.Stage(var chunk, _, var fixes) ->
                                        new RegisterRequest.Stage(chunk, epoch, fixes);
                                case RegisterRequest.Install(var chunk, _, var fixes, var digest) ->
                                        new RegisterRequest.Install(chunk, epoch, fixes, digest);
                                default -> step;
                            };
                    super.onCopy(token, high, first, out);
                }
            };
        }
    }

    /** An empty replica of a copy votes, and the sealer takes its zeros for the contents. */
    static final class VotesBeforeItCopied extends SimRules {
        @Override
        public <R> ReplicaRegister<R> replica(ReplicaTable table) {
            return new ReplicaRegister<>(table) {
                @Override
                protected boolean lacksOrigin(Membership membership, ReplicaState state) {
                    return false;
                }
            };
        }

        @Override
        public SealRound sealCopy(SealPlan plan) {
            return new SealRound(plan);
        }
    }
}
