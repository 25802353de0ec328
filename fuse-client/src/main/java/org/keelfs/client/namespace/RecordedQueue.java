package org.keelfs.client.namespace;

import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.function.LongConsumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.api.Job;
import org.keelfs.client.restart.Fact;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.client.restart.MountRecord.Cell;
import org.keelfs.client.restart.MountRecord.Facts;
import org.keelfs.client.restart.Receipt;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.CommandQueue;
import org.keelfs.namespace.CommandQueue.Batch;
import org.keelfs.namespace.SetAttributesCommand;
import org.keelfs.wire.CommandCodec;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.RestartProto.DecidedCommand;

/**
 * Keeps a copy of the command queue in the {@link MountRecord}, from which a successor rebuilds it.
 * Guarded by the lock of the {@link NamespaceWriter}.
 */
final class RecordedQueue {
    private final CommandQueue<QueuedCommand> queue;
    private final MountRecord record;

    /** One for each command without a reply, in their order. */
    private final ArrayDeque<Cell> commands = new ArrayDeque<>();

    private final Cell sent;

    RecordedQueue(CommandQueue<QueuedCommand> queue, MountRecord record) {
        this.queue = queue;
        this.record = record;
        this.sent = record.cell();
    }

    /** Queues a command. Its request counts as carried out from the same moment on. */
    void add(QueuedCommand queued, List<InodeId> touched) {
        Command command = CommandCodec.encode(queued.issued());
        InodeId truncated =
                queued.command() instanceof SetAttributesCommand set && set.size() != null
                        ? set.inode()
                        : null;
        long number =
                queue.add(
                        queued,
                        queued.expected(),
                        touched,
                        truncated,
                        command.getSerializedSize(),
                        System.nanoTime());
        Cell cell = record.cell();
        commands.add(cell);
        if (record.isKept()) {
            var decided =
                    DecidedCommand.newBuilder()
                            .setCommand(command)
                            .setExpected(CommandCodec.encode(queued.expected()));
            touched.forEach(inode -> decided.addTouched(inode.value()));
            record.change(
                    () -> {
                        cell.set(
                                new Fact.Queued(
                                        number,
                                        queued.job().id(),
                                        queued.sinceNs(),
                                        decided.build()));
                        DirectBatch.onApplied(Receipt.current(), command, decided.getExpected());
                    });
        }
    }

    /** The batch in flight has these sequence numbers. */
    void onNumbered(long firstSequence, int count) {
        sent.set(new Fact.QueueSent(firstSequence, count));
    }

    /** Forgets the commands that the queue no longer has. */
    void onAnswered() {
        long left = queue.lastNumber() - queue.answered();
        if (commands.size() > left) {
            record.change(
                    () -> {
                        sent.clear();
                        while (commands.size() > left) {
                            commands.removeFirst().clear();
                        }
                    });
        }
    }

    /**
     * Fills the empty queue with the commands of the previous process.
     *
     * @param onCancelled gets the new numbers of the commands that have a conflict
     * @return the batch that was in flight, or null
     */
    NamespaceWriter.@Nullable Next inherit(
            long session, Facts facts, IntFunction<Job> jobOf, LongConsumer onCancelled) {
        Set<Long> cancelled =
                facts.of(Fact.Cancelled.class)
                        .map(Fact.Cancelled::number)
                        .collect(Collectors.toSet());
        Fact.QueueSent inFlight = facts.of(Fact.QueueSent.class).findFirst().orElse(null);
        NamespaceWriter.Next resent = null;
        for (Fact.Queued fact :
                facts.of(Fact.Queued.class)
                        .sorted(Comparator.comparingLong(Fact.Queued::number))
                        .toList()) {
            DecidedCommand decided = fact.command();
            add(
                    new QueuedCommand(
                            CommandCodec.decode(decided.getCommand()),
                            fact.job() == 0 ? Job.NONE : jobOf.apply(fact.job()),
                            fact.sinceNs(),
                            CommandCodec.decode(decided.getExpected())),
                    decided.getTouchedList().stream().map(InodeId::new).toList());
            queue.want(queue.lastNumber());
            if (cancelled.contains(fact.number())) {
                onCancelled.accept(queue.lastNumber());
            }
            if (inFlight != null && commands.size() == inFlight.count()) {
                Batch<QueuedCommand> batch = Objects.requireNonNull(queue.next(System.nanoTime()));
                resent = new NamespaceWriter.Next(session, batch, inFlight.firstSequence());
                onNumbered(inFlight.firstSequence(), inFlight.count());
            }
        }
        return resent;
    }
}
