package org.keelfs.client.namespace;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.lease.LeaseReturns;
import org.keelfs.client.lease.Leases;
import org.keelfs.client.meta.BatchSource;
import org.keelfs.client.meta.CommandNumbers;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.client.namespace.NamespaceWriter.Next;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.CommandOutcome;
import org.keelfs.namespace.CommandQueue.Item;
import org.keelfs.wire.CommandCodec;
import org.keelfs.wire.proto.MetadataProto.Command;
import org.keelfs.wire.proto.MetadataProto.CommandResult;
import org.keelfs.wire.proto.MetadataProto.SubmitReply;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends the commands that the {@link NamespaceWriter} has executed locally to the metadata server,
 * one batch at a time. If the server reaches a different outcome, the affected inodes are dropped
 * from the cache and their changes are reported as lost. A dedicated thread runs this until
 * unmount.
 */
public final class CommandSender implements Runnable {
    private static final Logger LOG = LoggerFactory.getLogger(CommandSender.class);

    private final MetadataSession session;
    private final NamespaceWriter writer;
    private final Leases leases;
    private final LeaseReturns returns;
    private final MetadataCache cache;
    private final Consumer<InodeId> onLost;

    /**
     * Creates the sender of a mount.
     *
     * @param onLost called when a change to an inode is lost although the application was told that
     *     it succeeded
     */
    public CommandSender(
            MetadataSession session,
            NamespaceWriter writer,
            Leases leases,
            LeaseReturns returns,
            MetadataCache cache,
            Consumer<InodeId> onLost) {
        this.session = session;
        this.writer = writer;
        this.leases = leases;
        this.returns = returns;
        this.cache = cache;
        this.onLost = onLost;
    }

    @Override
    public void run() {
        for (Next next = writer.awaitNext(); next != null; next = writer.awaitNext()) {
            try {
                deliver(next);
            } catch (RuntimeException e) {
                LOG.error("Metadata operations cannot be sent", e);
            }
        }
    }

    private void deliver(Next next) {
        List<Item<QueuedCommand>> items = next.batch().items();
        var commands =
                new BatchSource() {
                    @Override
                    public int count() {
                        return items.size();
                    }

                    @Override
                    public void addTo(SubmitRequest.Builder request) {
                        items.forEach(item -> request.addCommands(encoded(item)));
                        writer.mark(next, request);
                    }

                    @Override
                    public boolean isQueued() {
                        return true;
                    }

                    @Override
                    public long number(CommandNumbers numbers) {
                        return writer.number(next, numbers);
                    }

                    @Override
                    public void onEnded(@Nullable List<CommandResult> results) {
                        // Without results the session has terminated, and its queue is gone with
                        // it.
                        if (results != null) {
                            onAnswered(next, results);
                        }
                    }
                };
        var _ =
                session.submitUntilReplied(
                        next.session(), commands, this::takeLeases, Long.MAX_VALUE);
    }

    private void onAnswered(Next next, List<CommandResult> results) {
        List<Item<QueuedCommand>> items = next.batch().items();
        // After a suspension, versions and positions may differ from the expected ones.
        boolean replayed = writer.onReplayed(next, results);
        Set<InodeId> refused = new LinkedHashSet<>();
        for (int i = 0; i < items.size(); i++) {
            Item<QueuedCommand> item = items.get(i);
            CommandResult result = results.get(i);
            CommandOutcome actual = CommandCodec.decode(result);
            if (!replayed && !LocalCommands.isAsExpected(item.expected(), actual)) {
                if (refused.isEmpty()) {
                    LOG.error(
                            "The server came to another outcome of {}: {} instead of {}",
                            item.payload().issued(),
                            actual,
                            item.expected());
                }
                refused.addAll(item.touched());
            }
            InodeId made = LocalCommands.made(item.payload().issued());
            if (made != null && !result.hasLease()) {
                returns.onGrantMissing(made);
            }
        }
        refused.forEach(cache::forget);
        refused.forEach(onLost);
        writer.onAnswered(next);
    }

    /** A truncation must not wait for a fence here: all later commands would wait for the nodes. */
    private static Command encoded(Item<QueuedCommand> item) {
        Command command = CommandCodec.encode(item.payload().issued());
        var set = command.getSetAttributes();
        return set.hasSize()
                ? command.toBuilder().setSetAttributes(set.toBuilder().setDecided(true)).build()
                : command;
    }

    /**
     * Takes the leases on inodes that this mount created and has not removed. On the event loop.
     */
    private void takeLeases(SubmitReply reply) {
        for (CommandResult result : reply.getResultsList()) {
            if (leases.holds(new InodeId(result.getLease().getInode()), LeaseMode.WRITE)) {
                leases.onGrant(result.getLease(), () -> {});
            }
        }
    }
}
