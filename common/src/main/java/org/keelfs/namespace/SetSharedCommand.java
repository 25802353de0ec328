package org.keelfs.namespace;

import java.util.function.Consumer;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.NamespaceTables;

/**
 * Turns a file into a shared block device, or back into an ordinary file. Before turning it back,
 * the sender closes all SHARED epochs of the file, and keeps its lease (DESIGN, "Block devices").
 *
 * @param allocatedSectors the file's allocated sectors as counted by the sender, because the hosts
 *     of a shared device do not report theirs
 */
public record SetSharedCommand(InodeId inode, boolean shared, long allocatedSectors)
        implements NamespaceCommand<InodeRow> {
    @Override
    public InodeRow check(NamespaceTables tables, Origin origin) {
        InodeRow row = NamespaceReads.inode(tables, origin.volume(), inode);
        boolean wholeSectors = row.attributes().size() % SectorRun.SECTOR_BYTES == 0;
        if (!row.attributes().isRegular() || (shared && !wholeSectors) || allocatedSectors < 0) {
            throw new FsException(Errno.EINVAL, "not a regular file of whole sectors");
        }
        if (!Permissions.isOwnerOrCapable(row, origin.caller())
                || row.hasFlag(InodeEdit.IMMUTABLE | InodeEdit.APPEND_ONLY)) {
            throw new FsException(Errno.EPERM, "not the owner, or append-only or immutable");
        }
        return row;
    }

    @Override
    public CommandOutcome apply(InodeRow row, NamespaceTables tables, Origin origin) {
        InodeEdit edit = InodeEdit.of(row).contentChanged(origin.timeNs());
        int others = row.attributes().flags() & ~Attributes.SHARED_DEVICE;
        edit.attributes =
                edit.attributes.withFlags(shared ? others | Attributes.SHARED_DEVICE : others);
        edit.resize(row.attributes().size(), allocatedSectors);
        return CommandOutcome.ofInode(edit.put(tables));
    }

    @Override
    public void forEachTouched(NamespaceTables tables, Consumer<InodeId> action) {
        action.accept(inode);
    }
}
