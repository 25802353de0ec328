package org.keelfs.namespace;

import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.schema.InodeRow;

/**
 * The result of a namespace command.
 *
 * @param errno null on success; otherwise why nothing changed
 * @param inode the inode created, changed or linked; after unlink and rename, the removed inode if
 *     it still exists
 * @param parent the directory that changed; after rename, the new parent
 * @param otherParent after rename, the old parent if it is another directory
 * @param moved after rename, the inode that moved
 * @param entryPosition readdir cookie of the new entry, or 0 if there is none
 * @param unlinked after unlink and rename, the inode that lost a link, even if it no longer exists
 */
public record CommandOutcome(
        @Nullable Errno errno,
        @Nullable Attributes inode,
        @Nullable Attributes parent,
        @Nullable Attributes otherParent,
        @Nullable Attributes moved,
        long entryPosition,
        @Nullable InodeId unlinked) {
    /** Success without any attributes to return. */
    public static final CommandOutcome DONE =
            new CommandOutcome(null, null, null, null, null, 0, null);

    public static CommandOutcome failed(Errno errno) {
        return new CommandOutcome(errno, null, null, null, null, 0, null);
    }

    /** Returns this outcome if the command succeeded, and otherwise throws its errno. */
    public CommandOutcome orThrow() {
        if (errno != null) {
            throw new FsException(errno);
        }
        return this;
    }

    /** Returns the inode of a command that always returns one, such as create. */
    public Attributes inodeOrThrow() {
        return Objects.requireNonNull(inode);
    }

    /** Returns the inode that was deleted because it lost its last link, or null. */
    public @Nullable InodeId gone() {
        return inode == null ? unlinked : null;
    }

    static CommandOutcome ofInode(InodeRow row) {
        return new CommandOutcome(null, row.attributes(), null, null, null, 0, null);
    }
}
