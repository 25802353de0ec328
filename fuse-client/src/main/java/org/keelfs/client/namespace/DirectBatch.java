package org.keelfs.client.namespace;

import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.keelfs.client.api.Job;
import org.keelfs.client.lease.Leases;
import org.keelfs.client.meta.BatchSource;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.CloneCommand;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.SetAttributesCommand;
import org.keelfs.namespace.SetSharedCommand;
import org.keelfs.namespace.WriteBackCommand;
import org.keelfs.wire.CommandCodec;
import org.keelfs.wire.proto.MetadataProto.Command;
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
    private volatile boolean givenUp;

    /**
     * Encodes the commands and starts watching their leases.
     *
     * @param unsettled counts the abandoned batches whose outcome is not known yet
     */
    DirectBatch(Job job, List<IssuedCommand> issued, Leases leases, AtomicInteger unsettled) {
        this.unsettled = unsettled;
        this.job = job;
        this.commands = issued.stream().map(CommandCodec::encode).toList();
        this.breaks =
                issued.stream()
                        .map(each -> leased(each.command()).map(leases::watchBreak).toList())
                        .toList();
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
        request.addAllCommands(commands);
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
