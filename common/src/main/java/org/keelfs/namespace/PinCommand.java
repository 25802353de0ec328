package org.keelfs.namespace;

import java.util.function.Consumer;
import org.keelfs.model.InodeId;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.NamespaceTables;

/**
 * Pins the inode of an open file, so that it survives the loss of its last link. The last close
 * releases the pin.
 *
 * @param inode the open file
 * @param pinned false at the last close
 */
public record PinCommand(InodeId inode, boolean pinned) implements NamespaceCommand<Boolean> {
    /**
     * Whether the pin changes. Releasing the pin of an inode that does not exist changes nothing.
     */
    @Override
    public Boolean check(NamespaceTables tables, Origin origin) {
        if (pinned) {
            NamespaceReads.inode(tables, origin.volume(), inode);
            return true;
        }
        return tables.isPinned(inode, origin.session());
    }

    /**
     * The outcome includes the inode if it still exists, because the mount then has to write it
     * back.
     */
    @Override
    public CommandOutcome apply(Boolean needed, NamespaceTables tables, Origin origin) {
        if (needed && pinned) {
            tables.putPin(inode, origin.session());
        } else if (needed) {
            Orphans.release(tables, inode, origin.session());
        }
        InodeRow left = tables.inode(inode);
        return left == null || left.volume() != origin.volume()
                ? CommandOutcome.DONE
                : CommandOutcome.ofInode(left);
    }

    /**
     * Reports no inode, because other mounts do not see pins, and an orphan's last pin belongs to
     * its last user.
     */
    @Override
    public void forEachTouched(NamespaceTables tables, Consumer<InodeId> action) {}
}
