package org.keelfs.client.namespace;

import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.client.api.Job;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.Acl;
import org.keelfs.namespace.CommandOutcome;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.NamespaceCommand;
import org.keelfs.namespace.PinCommand;
import org.keelfs.namespace.RemoveXattrCommand;
import org.keelfs.namespace.SetAttributesCommand;
import org.keelfs.namespace.SetXattrCommand;

/**
 * A command that the mount has decided under its leases, and that the server has yet to confirm.
 *
 * @param job the job that received the reply and relies on the command
 * @param sinceNs the {@link System#nanoTime} of that reply
 * @param expected the outcome that was reported to the job
 */
public record QueuedCommand(IssuedCommand issued, Job job, long sinceNs, CommandOutcome expected) {
    public NamespaceCommand<?> command() {
        return issued.command();
    }

    /** The inodes that the command creates, changes, moves or removes. */
    public List<InodeId> subjects() {
        return command() instanceof PinCommand
                ? List.of()
                : Stream.concat(
                                inodes(expected.inode(), expected.moved()),
                                Stream.ofNullable(expected.unlinked()))
                        .distinct()
                        .toList();
    }

    /** Whether the command changes the mode, an owner or the ACL of its subject. */
    public boolean changesPermissions() {
        return switch (command()) {
            case SetAttributesCommand set ->
                    set.mode() != null || set.uid() != null || set.gid() != null;
            case SetXattrCommand set -> set.name().equals(Acl.ACCESS);
            case RemoveXattrCommand remove -> remove.name().equals(Acl.ACCESS);
            default -> false;
        };
    }

    /** The directories whose entries the command changes. */
    public List<InodeId> parents() {
        return inodes(expected.parent(), expected.otherParent()).toList();
    }

    /** All inodes on which the command needs a WRITE lease. */
    public Stream<InodeId> written() {
        return Stream.concat(parents().stream(), subjects().stream());
    }

    private static Stream<InodeId> inodes(@Nullable Attributes one, @Nullable Attributes other) {
        return Stream.of(one, other).filter(Objects::nonNull).map(Attributes::inode);
    }
}
