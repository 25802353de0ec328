package org.keelfs.namespace;

import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.schema.InodeRow;

/**
 * Result of a command.
 *
 * @param errno null on success; otherwise why nothing changed
 * @param inode the inode created, changed or linked; after unlink and rename the removed inode, if
 *     it still exists
 * @param parent the directory that changed; after rename the new parent
 * @param otherParent after rename the old parent, if it is another directory
 * @param moved after rename the inode that moved
 * @param entryPosition readdir cookie of the new entry, 0 without one
 * @param unlinked after unlink and rename the inode that lost a name, also if it is gone now
 */
public record CommandOutcome(
        @Nullable Errno errno,
        @Nullable Attributes inode,
        @Nullable Attributes parent,
        @Nullable Attributes otherParent,
        @Nullable Attributes moved,
        long entryPosition,
        @Nullable InodeId unlinked) {
    /** Success without anything to show. */
    public static final CommandOutcome DONE =
            new CommandOutcome(null, null, null, null, null, 0, null);

    public static CommandOutcome failed(Errno errno) {
        return new CommandOutcome(errno, null, null, null, null, 0, null);
    }

    /** Returns this outcome of a success, or throws the errno of a refusal. */
    public CommandOutcome orThrow() {
        if (errno != null) {
            throw new FsException(errno);
        }
        return this;
    }

    /** The inode after a command that always shows one, such as create. */
    public Attributes inodeOrThrow() {
        return Objects.requireNonNull(inode);
    }

    /** The inode that ended with the loss of its last name, or null. */
    public @Nullable InodeId gone() {
        return inode == null ? unlinked : null;
    }

    static CommandOutcome ofInode(InodeRow row) {
        return new CommandOutcome(null, row.attributes(), null, null, null, 0, null);
    }
}
