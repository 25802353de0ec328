package org.keelfs.namespace;

import java.util.function.Consumer;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.NamespaceTables;

/**
 * removexattr(2). Removing an absent access control list succeeds, as on other file systems.
 *
 * @param inode what changes
 * @param name with its namespace
 */
public record RemoveXattrCommand(InodeId inode, Name name) implements NamespaceCommand<InodeRow> {
    @Override
    public InodeRow check(NamespaceTables tables, Origin origin) {
        InodeRow row = NamespaceReads.inode(tables, origin.volume(), inode);
        Xattrs.requireMayChange(tables, row, name, origin.caller());
        if (tables.xattr(inode, name) == null && !Xattrs.isAcl(name)) {
            throw new FsException(Errno.ENODATA, "the attribute does not exist");
        }
        return row;
    }

    @Override
    public CommandOutcome apply(InodeRow row, NamespaceTables tables, Origin origin) {
        InodeEdit edit = InodeEdit.of(row).attributesChanged(origin.timeNs());
        Xattrs.remove(tables, edit, inode, name);
        return CommandOutcome.ofInode(edit.putKeepingContents(tables));
    }

    @Override
    public void forEachTouched(NamespaceTables tables, Consumer<InodeId> action) {
        action.accept(inode);
    }
}
