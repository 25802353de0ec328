package org.keelfs.namespace;

import java.util.List;
import java.util.function.Consumer;
import org.keelfs.base.FsException;
import org.keelfs.model.InodeId;
import org.keelfs.schema.NamespaceTables;

/**
 * A change of the namespace, in two steps. {@link #check} throws an {@link FsException} with the
 * errno that a local file system of Linux gives, and changes nothing. {@link #apply} cannot fail.
 * Both run at the command's place in the log, on the same tables, on every server and in the
 * client's namespace write-back.
 *
 * @param <P> what check found out and apply needs
 */
public sealed interface NamespaceCommand<P>
        permits CreateCommand,
                LinkCommand,
                UnlinkCommand,
                RenameCommand,
                SetAttributesCommand,
                SetXattrCommand,
                RemoveXattrCommand,
                WriteBackCommand,
                PinCommand,
                CloneCommand,
                SetSharedCommand,
                EndConstructionCommand {
    P check(NamespaceTables tables, Origin origin);

    CommandOutcome apply(P plan, NamespaceTables tables, Origin origin);

    /**
     * Passes the existing inodes that this command would change now. Leases of other mounts on them
     * are recalled first.
     */
    void forEachTouched(NamespaceTables tables, Consumer<InodeId> action);

    /** Returns the directory entries that this command creates, removes or replaces. */
    default List<EntryName> changedEntries() {
        return switch (this) {
            case CreateCommand c when !c.unnamed() -> List.of(new EntryName(c.parent(), c.name()));
            case LinkCommand c -> List.of(new EntryName(c.parent(), c.name()));
            case UnlinkCommand c -> List.of(new EntryName(c.parent(), c.name()));
            case RenameCommand c ->
                    List.of(
                            new EntryName(c.oldParent(), c.oldName()),
                            new EntryName(c.newParent(), c.newName()));
            default -> List.of();
        };
    }

    /**
     * Returns whether this command changes only the contents of one of its touched inodes, and the
     * times and counts that follow from them. Leases in a shared mode cover none of that, and need
     * not be recalled.
     */
    default boolean changesOnlyContentsOf(InodeId touched) {
        return changedEntries().stream().anyMatch(entry -> entry.directory().equals(touched));
    }

    /** Returns whether other mounts may keep using their cached attributes after this command. */
    default boolean isUnseen() {
        return false;
    }

    /** Whether a mount sends this command for itself, and not for a call of an application. */
    default boolean isHousekeeping() {
        return this instanceof WriteBackCommand
                || this instanceof PinCommand
                || this instanceof EndConstructionCommand;
    }

    /** Runs check and apply. A refusal becomes an outcome. */
    default CommandOutcome run(NamespaceTables tables, Origin origin) {
        P plan;
        try {
            plan = check(tables, origin);
        } catch (FsException refused) {
            return CommandOutcome.failed(refused.errno());
        }
        return apply(plan, tables, origin);
    }
}
