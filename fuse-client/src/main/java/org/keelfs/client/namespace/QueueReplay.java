package org.keelfs.client.namespace;

import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.lease.LateChanges;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.CommandOutcome;
import org.keelfs.namespace.CommandQueue.Item;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.PinCommand;
import org.keelfs.namespace.RenameCommand;
import org.keelfs.namespace.Replay;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;

/**
 * The commands that were queued before a suspension, until they are answered. Guarded by the lock
 * of the {@link NamespaceWriter}.
 */
final class QueueReplay {
    private final ReplayTarget target;
    private final Replay rule = new Replay();
    private final Set<Long> conflicts = new HashSet<>();
    private final Set<InodeId> outdated = new LinkedHashSet<>();

    QueueReplay(ReplayTarget target) {
        this.target = target;
    }

    /** The inodes that a command changes under WRITE, without the parents. */
    static List<InodeId> subjects(Item<IssuedCommand> item) {
        CommandOutcome outcome = item.expected();
        return item.payload().command() instanceof PinCommand
                ? List.of()
                : Stream.concat(
                                inodes(outcome.inode(), outcome.moved()),
                                Stream.ofNullable(outcome.unlinked()))
                        .distinct()
                        .toList();
    }

    static List<InodeId> parents(Item<IssuedCommand> item) {
        return inodes(item.expected().parent(), item.expected().otherParent()).toList();
    }

    private static Stream<InodeId> inodes(@Nullable Attributes one, @Nullable Attributes other) {
        return Stream.of(one, other).filter(Objects::nonNull).map(Attributes::inode);
    }

    /**
     * Marks the commands with a conflict. Marks of an earlier suspension stay.
     *
     * @param lost files whose unsent bytes are dropped
     */
    void judge(List<Item<IssuedCommand>> items, LateChanges late, Set<InodeId> lost) {
        for (Item<IssuedCommand> item : items) {
            if (!subjects(item).stream()
                            .allMatch(
                                    inode ->
                                            late.keeps(inode, item.sinceNs())
                                                    && !lost.contains(inode))
                    || !parents(item).stream()
                            .allMatch(inode -> late.keepsNamesIn(inode, item.sinceNs()))) {
                conflicts.add(item.number());
            }
            outdated.addAll(subjects(item));
            outdated.addAll(parents(item));
        }
    }

    /**
     * A command with a conflict is sent too: the server may have applied it before the suspension.
     */
    void mark(List<Item<IssuedCommand>> items, SubmitRequest.Builder request) {
        request.setReplay(true);
        for (int i = 0; i < items.size(); i++) {
            Item<IssuedCommand> item = items.get(i);
            NamespaceCommand<?> command = item.payload().command();
            if (conflicts.contains(item.number()) || !rule.admits(command)) {
                request.addCancelled(i);
            }
            if (command instanceof RenameCommand rename
                    && rename.flags() != RenameCommand.EXCHANGE
                    && item.expected().unlinked() == null) {
                // Another host may have taken the free name.
                request.getCommandsBuilder(i)
                        .getRenameBuilder()
                        .setFlags(rename.flags() | RenameCommand.NOREPLACE);
            }
        }
    }

    /**
     * Returns the report that the caller runs without the lock, or null if no program misses
     * anything.
     */
    @Nullable Runnable onFailed(Item<IssuedCommand> item) {
        NamespaceCommand<?> command = item.payload().command();
        rule.onFailed(command);
        // Another host's new name would have replaced these times anyway.
        boolean outdatedTimes =
                Replay.setsOnlyTimes(command)
                        && item.expected().inode() instanceof Attributes inode
                        && inode.isDirectory();
        return outdatedTimes || !Replay.isChange(command)
                ? null
                : () -> target.onDropped(command, subjects(item), parents(item));
    }

    void end() {
        target.onReplayed(outdated);
    }
}
