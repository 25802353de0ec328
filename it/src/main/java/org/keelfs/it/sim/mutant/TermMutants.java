package org.keelfs.it.sim.mutant;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.host.Services;
import org.keelfs.it.sim.failover.FailoverRules;
import org.keelfs.lease.LeaseMode;
import org.keelfs.metadata.session.Sessions;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;
import org.keelfs.replication.Applier;
import org.keelfs.replication.SlowLeaderDetector;
import org.keelfs.rpc.RpcHandler;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.tables.Family;
import org.keelfs.tables.KeySpace;
import org.keelfs.tables.Overlay;
import org.keelfs.tables.proto.Rows.LogEntry;
import org.keelfs.tables.proto.Rows.RowChange;
import org.keelfs.wire.CommandCodec;
import org.keelfs.wire.proto.MetadataProto.RenewRequest;
import org.keelfs.wire.proto.MetadataProto.SubmitReply;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;

/** Variants that change how a term begins, how it takes calls, or how entries are applied. */
final class TermMutants {
    private TermMutants() {}

    /** A repeated command gets its recorded answer at once, also from the layers. */
    static final class AnswersRepetitionEarly extends FailoverRules {
        @Override
        public RpcHandler handler(Services services, @Nullable Services earlier) {
            return rpc -> {
                byte[] recorded = null;
                if (rpc.method() == RpcMethod.SUBMIT) {
                    SubmitRequest batch = rpc.decode(SubmitRequest.parser());
                    var session = new SessionId(batch.getSession());
                    boolean plain = !batch.getCommands(0).hasCreate();
                    recorded =
                            plain
                                    ? services.log()
                                            .read(t -> t.reply(session, batch.getFirstSequence()))
                                    : null;
                }
                if (recorded == null) {
                    services.handler().onRequest(rpc);
                } else {
                    rpc.reply(
                            SubmitReply.newBuilder()
                                    .addResults(CommandCodec.parseResult(recorded))
                                    .build());
                }
            };
        }
    }

    /** A renewal needs no recent commit. */
    static final class RenewsWithoutCommit extends FailoverRules {
        @Override
        public boolean takes(RpcMethod method, boolean proven, boolean hasCommitted) {
            return proven || method == RpcMethod.RENEW;
        }
    }

    /** An entry that was sent long before a call releases it. */
    static final class ServesAfterAnyCommit extends FailoverRules {
        @Override
        public boolean takes(RpcMethod method, boolean proven, boolean hasCommitted) {
            return proven || hasCommitted;
        }
    }

    /** A leader that has fallen silent stays so. */
    static final class StaysSilent extends FailoverRules {
        @Override
        public SlowLeaderDetector detector(long nowNs) {
            return new SlowLeaderDetector(nowNs) {
                @Override
                protected boolean endsSilence(long atNs) {
                    return false;
                }
            };
        }
    }

    /** A server that leads again still has the layer whose entry was not answered. */
    static final class KeepsLayers extends FailoverRules {
        @Override
        public KeySpace belowLayers(KeySpace committed, List<RowChange> unanswered) {
            var layer = Overlay.uncached(committed);
            for (RowChange row : unanswered) {
                byte[] value = row.hasValue() ? row.getValue().toByteArray() : null;
                layer.change(Family.values()[row.getFamily()], row.getKey().toByteArray(), value);
            }
            return layer;
        }
    }

    /** A server that leads again still has the WRITE leases of its last term. */
    static final class KeepsLeases extends FailoverRules {
        @Override
        public RpcHandler handler(Services services, @Nullable Services earlier) {
            if (earlier != null) {
                for (Sessions.Session session : services.sessions().all()) {
                    for (InodeId inode :
                            earlier.table().writable(session.id(), Integer.MAX_VALUE)) {
                        var _ = services.leases().reclaim(session.id(), inode, LeaseMode.WRITE);
                    }
                }
            }
            return services.handler();
        }
    }

    /** The grace period ends when the first session has reclaimed. */
    static final class GrantsEarly extends FailoverRules {
        @Override
        public RpcHandler handler(Services services, @Nullable Services earlier) {
            return rpc -> {
                if (rpc.method() == RpcMethod.RENEW
                        && services.table().isGrace()
                        && rpc.decode(RenewRequest.parser()).getReclaimedIncarnation()
                                == services.incarnation()) {
                    for (Sessions.Session session : List.copyOf(services.sessions().all())) {
                        boolean _ = services.leases().renew(session.id(), 0, true);
                    }
                }
                services.handler().onRequest(rpc);
            };
        }
    }

    /** A mount still takes answers of the last leader after it has reclaimed from the next one. */
    static final class KeepsOldConnection extends FailoverRules {
        @Override
        public boolean takesLateAnswers() {
            return true;
        }
    }

    /** Each part of a record goes into the tables when it is committed. */
    static final class WritesEachPart extends FailoverRules {
        @Override
        public boolean apply(Applier applier, Applier.Target tables, long term, LogEntry entry) {
            boolean counts = applier.apply(term, entry);
            if (counts && applier.isWithinLayer()) {
                tables.write(entry.getRowsList(), tables.position());
            }
            return counts;
        }
    }
}
