package org.keelfs.client.namespace;

import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.api.Job;
import org.keelfs.client.lease.Leases;
import org.keelfs.client.meta.BatchSource;
import org.keelfs.client.meta.CommandNumbers;
import org.keelfs.client.restart.Fact;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.client.restart.MountRecord.Cell;
import org.keelfs.client.restart.Receipt;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.CloneCommand;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.SetAttributesCommand;
import org.keelfs.namespace.SetSharedCommand;
import org.keelfs.namespace.WriteBackCommand;
import org.keelfs.wire.CommandCodec;
import org.keelfs.wire.proto.MetadataProto.Attr;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.MetadataProto.CommandResult;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;

/**
 * A batch of commands that the server decides, rather than the mount. Size updates, truncations and
 * clones depend on a WRITE lease, and are cancelled if a suspension has broken it. A job may also
 * be stopped while it waits for the reply, so each attempt repeats these checks.
 */
final class DirectBatch implements BatchSource {
    private final Job job;
    private final List<Command> commands;
    private final List<List<BooleanSupplier>> breaks;

    private final AtomicInteger unsettled;
    private final Receipt receipt;
    private final MountRecord record;
    private final Cell recorded;

    /** The first sequence number that a previous process has given to the batch, or 0. */
    private final long inheritedFirst;

    private volatile boolean givenUp;

    /**
     * Encodes the commands and starts watching their leases.
     *
     * @param unsettled counts the abandoned batches whose outcome is not known yet
     */
    DirectBatch(
            Job job,
            List<IssuedCommand> issued,
            Leases leases,
            AtomicInteger unsettled,
            MountRecord record) {
        this.receipt = Receipt.current();
        this.record = record;
        this.recorded = record.cell();
        this.inheritedFirst = 0;
        this.unsettled = unsettled;
        this.job = job;
        this.commands = issued.stream().map(CommandCodec::encode).toList();
        this.breaks =
                issued.stream()
                        .map(each -> leased(each.command()).map(leases::watchBreak).toList())
                        .toList();
    }

    /** Takes over a batch of the previous process, only to learn its outcome. */
    DirectBatch(Fact.BatchSent sent, Receipt receipt, MountRecord record) {
        this.receipt = receipt;
        this.record = record;
        this.recorded = record.cell();
        this.inheritedFirst = sent.batch().getFirstSequence();
        this.unsettled = new AtomicInteger();
        this.job = Job.NONE;
        this.commands = sent.batch().getCommandsList();
        this.breaks = commands.stream().map(_ -> List.<BooleanSupplier>of()).toList();
        this.givenUp = true;
        recorded.set(sent);
    }

    @Override
    public long number(CommandNumbers numbers) {
        if (inheritedFirst != 0) {
            return inheritedFirst;
        }
        long first = numbers.begin(count());
        if (record.isKept()) {
            var batch =
                    SubmitRequest.newBuilder()
                            .setSession(numbers.session())
                            .setFirstSequence(first)
                            .addAllCommands(commands);
            recorded.set(new Fact.BatchSent(receipt.request(), batch.build()));
        }
        return first;
    }

    @Override
    public void onEnded(@Nullable List<CommandResult> results) {
        record.change(
                () -> {
                    recorded.clear();
                    if (results != null) {
                        onApplied(receipt, commands.getLast(), results.getLast());
                    } else if (!isHousekeeping(commands.getLast())) {
                        receipt.add(Fact.InDoubt::new);
                    }
                });
    }

    /**
     * Notes in a request's receipt that it has taken effect, if this command and its result say so.
     */
    static void onApplied(Receipt receipt, Command command, CommandResult result) {
        if (result.getErrno() == 0 && !isHousekeeping(command)) {
            Attr made =
                    command.hasCreate() || command.hasLink()
                            ? result.getInode()
                            : Attr.getDefaultInstance();
            receipt.add(
                    request ->
                            new Fact.Applied(request, command.getSetAttributes().hasSize(), made));
        }
    }

    private static boolean isHousekeeping(Command command) {
        return command.hasPin() || command.hasWriteBack() || command.hasEndConstruction();
    }

    private static Stream<InodeId> leased(NamespaceCommand<?> command) {
        return switch (command) {
            case WriteBackCommand c -> Stream.of(c.inode());
            case SetAttributesCommand c when c.size() != null -> Stream.of(c.inode());
            case SetSharedCommand c -> Stream.of(c.inode());
            case CloneCommand c ->
                    Stream.of(c.source(), c.target()).filter(inode -> !inode.isInSnapshot());
            default -> Stream.empty();
        };
    }

    @Override
    public int count() {
        return commands.size();
    }

    @Override
    public void addTo(SubmitRequest.Builder request) {
        request.addAllCommands(commands).setUndecided(true);
        for (int i = 0; i < breaks.size(); i++) {
            Command command = commands.get(i);
            boolean isOfJob =
                    command.getChecksQuota() || (!command.hasPin() && !command.hasWriteBack());
            if (givenUp
                    || (isOfJob && job.isStopped())
                    || breaks.get(i).stream().anyMatch(BooleanSupplier::getAsBoolean)) {
                request.addCancelled(i);
            }
        }
    }

    /**
     * Marks the batch as abandoned, so that retries only fetch the recorded reply. A batch that
     * consists of pins is not retried, because pins change nothing that is cached.
     */
    @Override
    public boolean onGivenUp() {
        givenUp = !commands.stream().allMatch(Command::hasPin);
        if (givenUp) {
            unsettled.incrementAndGet();
        }
        return givenUp;
    }

    @Override
    public boolean isGivenUp() {
        return givenUp;
    }

    @Override
    public void onSettled() {
        unsettled.decrementAndGet();
    }
}
