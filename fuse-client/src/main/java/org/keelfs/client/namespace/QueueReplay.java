package org.keelfs.client.namespace;

import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.restart.Fact;
import org.keelfs.client.restart.MountRecord;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.CommandQueue.Item;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.Replay;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;

/**
 * Sends the commands that were queued before a suspension, and cuts the queue at the first
 * conflict. The batch in flight may have been applied before the suspension, so only the server's
 * reply shows whether a command with a conflict is really lost. Guarded by the lock of the {@link
 * NamespaceWriter}.
 */
final class QueueReplay {
    private final ReplayTarget target;
    private final Replay rule = new Replay();
    private final Set<Long> conflicts = new HashSet<>();
    private final Set<InodeId> outdated = new LinkedHashSet<>();

    private final MountRecord record;

    QueueReplay(ReplayTarget target, MountRecord record) {
        this.target = target;
        this.record = record;
    }

    /** Marks one command as having a conflict. */
    void cancel(long number) {
        record.add(new Fact.Cancelled(number));
        conflicts.add(number);
    }

    /** Marks the commands that depend on a failed one, because a successor knows of no failure. */
    void cancelDependents(List<Item<QueuedCommand>> items) {
        judge(items, queued -> !rule.admits(queued.command()));
    }

    /** The commands have their replies, or are lost. */
    void forget() {
        conflicts.forEach(number -> record.remove(new Fact.Cancelled(number)));
    }

    /** Marks the commands with a conflict. Earlier marks stay. */
    void judge(List<Item<QueuedCommand>> items, Predicate<QueuedCommand> hasConflict) {
        for (Item<QueuedCommand> item : items) {
            if (hasConflict.test(item.payload())) {
                cancel(item.number());
            }
            item.payload().written().forEach(outdated::add);
        }
    }

    /**
     * A command with a conflict is sent too: the server may have applied it before the suspension.
     */
    void mark(List<Item<QueuedCommand>> items, SubmitRequest.Builder request) {
        request.setReplay(true);
        for (int i = 0; i < items.size(); i++) {
            Item<QueuedCommand> item = items.get(i);
            NamespaceCommand<?> command = item.payload().command();
            if (conflicts.contains(item.number()) || !rule.admits(command)) {
                request.addCancelled(i);
            }
        }
    }

    /**
     * Records a failed command. Returns the report that the caller runs without the lock, or null
     * if no application is affected by the failure.
     */
    @Nullable Runnable onFailed(Item<QueuedCommand> item) {
        NamespaceCommand<?> command = item.payload().command();
        rule.onFailed(command);
        // Another host's new directory entry would have replaced these times anyway.
        boolean outdatedTimes =
                Replay.setsOnlyTimes(command)
                        && item.expected().inode() instanceof Attributes inode
                        && inode.isDirectory();
        return outdatedTimes || !Replay.isChange(command)
                ? null
                : () -> target.onDropped(item.payload());
    }

    void end() {
        forget();
        target.onReplayed(outdated);
    }
}
