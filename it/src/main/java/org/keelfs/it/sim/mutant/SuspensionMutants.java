package org.keelfs.it.sim.mutant;

import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import java.util.HashSet;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.cli.host.Services;
import org.keelfs.it.sim.failover.FailoverRules;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.Submitted;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.metadata.transaction.StampTransaction;
import org.keelfs.metadata.transaction.SuspendTransaction;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.Suspensions;
import org.keelfs.rpc.ForwardingRequest;
import org.keelfs.rpc.RpcHandler;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.schema.Counter;
import org.keelfs.schema.InodeRow;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseReply;
import org.keelfs.wire.proto.MetadataProto.RenewReply;
import org.keelfs.wire.proto.MetadataProto.ResumeRequest;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;

/** Variants that break a rule of docs/design/suspension.md. */
final class SuspensionMutants {
    private SuspensionMutants() {}

    /** Commands of this type see no suspension, and so stamp nothing. */
    static FailoverRules withoutStampsOf(Class<?> type) {
        LogMutants.Falsifier hide =
                (_, arguments, answer) -> arguments.contains(Counter.SUSPENDED_AT) ? 0L : answer;
        return LogMutants.with(
                log ->
                        new ForwardingLog(log) {
                            @Override
                            public <T> CompletableFuture<Submitted<T>> submit(
                                    Transaction<T> command) {
                                return super.submit(
                                        type.isInstance(command)
                                                ? tables ->
                                                        command.apply(
                                                                LogMutants.falsified(tables, hide))
                                                : command);
                            }
                        });
    }

    private static MetadataLog hidingStamps(MetadataLog log, Predicate<InodeRow> hidden) {
        return LogMutants.withAnswers(
                log,
                (_, _, answer) ->
                        answer instanceof InodeRow row && hidden.test(row)
                                ? new InodeRow(
                                        row.attributes(),
                                        row.volume(),
                                        row.parent(),
                                        row.nextPosition(),
                                        row.trimBound(),
                                        row.xattrBits(),
                                        row.xattrBytes(),
                                        row.target(),
                                        row.linkable())
                                : answer);
    }

    /** A leader does not see the stamps for suspensions of earlier terms. */
    static MetadataLog forgettingStamps(MetadataLog log) {
        long earlier = log.read(tables -> tables.counter(Counter.SUSPENDED_AT));
        return hidingStamps(log, row -> row.touchedAt() <= earlier);
    }

    /** The verdict lacks what the recalled holder has flushed. */
    static final class JudgesBeforeRecall extends FailoverRules {
        private final Set<InodeId> unchanged = new HashSet<>();

        @Override
        public MetadataLog log(MetadataLog log, int leaseTermMs) {
            return hidingStamps(log, row -> unchanged.contains(row.id()));
        }

        @Override
        public RpcHandler handler(Services services, @Nullable Services earlier) {
            return rpc -> {
                if (rpc.method() == RpcMethod.BEGIN_RESUME) {
                    ResumeRequest request = rpc.decode(ResumeRequest.parser());
                    long epoch = services.table().suspendedAt(new SessionId(request.getSession()));
                    unchanged.clear();
                    request.getInodesList().stream()
                            .map(InodeId::new)
                            .filter(
                                    id ->
                                            services.log()
                                                    .read(
                                                            tables ->
                                                                    !Suspensions.isChanged(
                                                                            tables, id, epoch)))
                            .forEach(unchanged::add);
                }
                services.handler().onRequest(rpc);
            };
        }
    }

    static final class IgnoresLostLocks extends FailoverRules {
        @Override
        public OptionalLong lockLostNs(OptionalLong lostNs) {
            return OptionalLong.empty();
        }
    }

    static final class IgnoresReleasedLocks extends FailoverRules {
        @Override
        public boolean remembersReleasedLocks() {
            return false;
        }
    }

    /** Leases are broken as soon as the suspension is in the layers. */
    static final class BreaksBeforeRecord extends ForwardingLog {
        BreaksBeforeRecord(MetadataLog log) {
            super(log);
        }

        @Override
        public <T> CompletableFuture<T> submitSynced(Transaction<T> command) {
            return command instanceof SuspendTransaction
                    ? submit(command).thenApply(Submitted::result)
                    : super.submitSynced(command);
        }
    }

    /** The answer to a renewal hides the suspension. */
    static FailoverRules reviving() {
        return rewriting(
                (services, message) ->
                        message instanceof RenewReply reply
                                ? reply.toBuilder()
                                        .setSuspended(false)
                                        .setServerIncarnation(services.incarnation())
                                        .build()
                                : message);
    }

    static FailoverRules withBatches(UnaryOperator<SubmitRequest.Builder> change) {
        return rewriting(
                (_, message) ->
                        message instanceof SubmitRequest batch
                                ? change.apply(batch.toBuilder()).build()
                                : message);
    }

    static FailoverRules stampingReads() {
        return rewriting(
                (services, message) -> {
                    if (message instanceof AcquireLeaseReply reply) {
                        var _ =
                                services.log()
                                        .submit(
                                                new StampTransaction(
                                                        new InodeId(reply.getLease().getInode()),
                                                        true));
                    }
                    return message;
                });
    }

    /** Changes the requests that the services read, and their replies. */
    private static FailoverRules rewriting(
            BiFunction<FailoverRules.Services, MessageLite, MessageLite> change) {
        return new FailoverRules() {
            @Override
            public RpcHandler handler(Services services, @Nullable Services earlier) {
                return rpc ->
                        services.handler()
                                .onRequest(
                                        new RewrittenRequest(
                                                rpc, message -> change.apply(services, message)));
            }
        };
    }

    private static final class RewrittenRequest extends ForwardingRequest {
        private final UnaryOperator<MessageLite> change;

        RewrittenRequest(RpcRequest inner, UnaryOperator<MessageLite> change) {
            super(inner);
            this.change = change;
        }

        @Override
        @SuppressWarnings("unchecked") // A change keeps the type.
        public <M extends MessageLite> M decode(Parser<M> parser) {
            return (M) change.apply(super.decode(parser));
        }

        @Override
        public void reply(MessageLite body, List<PayloadBuffer> payload) {
            super.reply(change.apply(body), payload);
        }
    }
}
