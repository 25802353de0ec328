package org.keelfs.it.sim.mutant;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.keelfs.it.sim.failover.FailoverRules;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.Submitted;
import org.keelfs.metadata.log.Transaction;
import org.keelfs.metadata.restore.MarkTransaction;
import org.keelfs.metadata.transaction.ChunkTransaction;
import org.keelfs.metadata.transaction.ReserveEpochsTransaction;
import org.keelfs.metadata.transaction.SubmitTransaction;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Counter;
import org.keelfs.schema.NodeRow;
import org.keelfs.schema.QuotaAccount;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.Usage;

/** Variants that change what the services of a term see of their log. */
final class LogMutants {
    private LogMutants() {}

    /** Gives the services another log. */
    static FailoverRules with(UnaryOperator<MetadataLog> broken) {
        return new FailoverRules() {
            @Override
            public MetadataLog log(MetadataLog log, int leaseTermMs) {
                return broken.apply(log);
            }
        };
    }

    /** Transactions of these {@link Transaction#kind}s are answered before their commit. */
    static FailoverRules answeringEarly(String... kinds) {
        return with(
                log ->
                        new ForwardingLog(log) {
                            @Override
                            public <T> CompletableFuture<T> submitSynced(Transaction<T> command) {
                                return List.of(kinds).contains(command.kind())
                                        ? submit(command).thenApply(Submitted::result)
                                        : super.submitSynced(command);
                            }
                        });
    }

    /** The wait that follows a batch of commands ends at once. */
    static final class AnswersEarly extends ForwardingLog {
        private boolean afterBatch;

        AnswersEarly(MetadataLog log) {
            super(log);
        }

        @Override
        public <T> CompletableFuture<Submitted<T>> submit(Transaction<T> command) {
            afterBatch = command instanceof SubmitTransaction;
            return super.submit(command);
        }

        @Override
        public CompletableFuture<Long> syncRead() {
            CompletableFuture<Long> commit = super.syncRead();
            boolean skips = afterBatch;
            afterBatch = false;
            return skips ? CompletableFuture.completedFuture(syncedPosition()) : commit;
        }
    }

    /** A batch that comes again, as after a failover, adds its new files to the sum once more. */
    static final class CountsRepetition extends ForwardingLog {
        CountsRepetition(MetadataLog log) {
            super(log);
        }

        @Override
        public <T> CompletableFuture<Submitted<T>> submit(Transaction<T> command) {
            if (!(command instanceof SubmitTransaction batch)) {
                return super.submit(command);
            }
            return super.submit(
                    tables -> {
                        if (tables.session(batch.session()) instanceof SessionRow row
                                && batch.firstSequence() <= row.answeredSequence()) {
                            long files =
                                    batch.commands().stream()
                                            .filter(each -> each.command() instanceof CreateCommand)
                                            .count();
                            tables.usage()
                                    .correct(
                                            QuotaAccount.ofVolume(row.volume()),
                                            new Usage(0, files));
                        }
                        return command.apply(tables);
                    });
        }
    }

    /** A layout leaves as soon as its chunk and its epoch are in the layers. */
    static final class HandsOutEarly extends ForwardingLog {
        HandsOutEarly(MetadataLog log) {
            super(log);
        }

        @Override
        public <T> CompletableFuture<T> submitSynced(Transaction<T> command) {
            return command instanceof ChunkTransaction
                    ? submit(command).thenApply(Submitted::result)
                    : super.submitSynced(command);
        }
    }

    /** A heartbeat waits neither for the rows of its drop orders, nor for a new mark. */
    static final class DropsEarly extends ForwardingLog {
        private boolean afterBatch;
        private @Nullable CompletableFuture<?> firstMark;

        DropsEarly(MetadataLog log) {
            super(log);
        }

        @Override
        public <T> CompletableFuture<Submitted<T>> submit(Transaction<T> command) {
            afterBatch = command instanceof SubmitTransaction;
            return super.submit(command);
        }

        @Override
        public CompletableFuture<Long> syncRead() {
            boolean waits = afterBatch;
            afterBatch = false;
            return waits ? super.syncRead() : CompletableFuture.completedFuture(syncedPosition());
        }

        @Override
        @SuppressWarnings("unchecked") // All marks have one type.
        public <T> CompletableFuture<T> submitSynced(Transaction<T> command) {
            if (!(command instanceof MarkTransaction)) {
                return super.submitSynced(command);
            }
            if (firstMark == null) {
                firstMark = super.submitSynced(command);
            }
            return (CompletableFuture<T>) firstMark;
        }
    }

    /** A term reserves no range. It goes on behind the highest epoch that a row still names. */
    static final class GoesOnInLastRange extends ForwardingLog {
        GoesOnInLastRange(MetadataLog log) {
            super(log);
        }

        @Override
        @SuppressWarnings("unchecked") // The reservation answers a Long.
        public <T> CompletableFuture<T> submitSynced(Transaction<T> command) {
            if (!(command instanceof ReserveEpochsTransaction)) {
                return super.submitSynced(command);
            }
            Transaction<Long> goOn =
                    tables -> {
                        long last = tables.counter(Counter.EPOCH);
                        for (NodeRow node : tables.nodes()) {
                            last = Math.max(last, node.registration());
                        }
                        for (ChunkRow chunk : tables.chunksAfter(0, Integer.MAX_VALUE)) {
                            last = Math.max(last, chunk.epoch());
                        }
                        tables.putCounter(Counter.EPOCH, last + 1);
                        return last + 1;
                    };
            return (CompletableFuture<T>) super.submitSynced(goOn);
        }
    }

    /** Every session on record seems to have the lease term of this server. */
    static final class WaitsOwnTerm extends FailoverRules {
        @Override
        public MetadataLog log(MetadataLog log, int leaseTermMs) {
            return withAnswers(
                    log,
                    (method, arguments, answer) ->
                            method.equals("sessions")
                                    ? ((List<?>) answer)
                                            .stream()
                                                    .map(
                                                            row ->
                                                                    withTerm(
                                                                            (SessionRow) row,
                                                                            leaseTermMs))
                                                    .toList()
                                    : answer);
        }

        private static SessionRow withTerm(SessionRow row, int termMs) {
            return new SessionRow(
                    row.id(),
                    row.mountId(),
                    row.volume(),
                    row.state(),
                    row.certificate(),
                    row.answeredSequence(),
                    row.acknowledgedSequence(),
                    row.pool(),
                    termMs,
                    row.rights(),
                    row.suspension());
        }
    }

    /** The services do not see that the tables were restored. */
    static MetadataLog hidingRestore(MetadataLog log) {
        return withAnswers(
                log,
                (method, arguments, answer) ->
                        method.equals("counter")
                                        && (arguments.contains(Counter.RESTORE)
                                                || arguments.contains(Counter.RESTORED_CHUNK))
                                ? 0L
                                : answer);
    }

    interface Falsifier {
        Object answer(String method, List<Object> arguments, Object answer);
    }

    /** Changes the answers that readers get from the tables. Commands get the true ones. */
    static MetadataLog withAnswers(MetadataLog log, Falsifier falsifier) {
        return new ForwardingLog(log) {
            @Override
            public <T extends @Nullable Object> T read(Function<Tables, T> reader) {
                return super.<T>read(tables -> reader.apply(falsified(tables, falsifier)));
            }
        };
    }

    static Tables falsified(Tables tables, Falsifier falsifier) {
        InvocationHandler handler =
                (_, method, arguments) -> {
                    try {
                        Object answer = method.invoke(tables, arguments);
                        List<Object> given =
                                arguments == null ? List.of() : Arrays.asList(arguments);
                        return answer == null
                                ? null
                                : falsifier.answer(method.getName(), given, answer);
                    } catch (InvocationTargetException e) {
                        throw Objects.requireNonNull(e.getCause());
                    }
                };
        Class<?>[] types = {Tables.class};
        return (Tables) Proxy.newProxyInstance(Tables.class.getClassLoader(), types, handler);
    }
}
