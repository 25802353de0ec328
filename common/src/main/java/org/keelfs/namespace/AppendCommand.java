package org.keelfs.namespace;

import java.util.function.Consumer;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileSize;
import org.keelfs.model.InodeId;

/**
 * An append by a mount without a lease. The bytes join the {@link QueuedAppends} of the file.
 * open(2) checked the user's right to write. EAGAIN: the mount has to append under a WRITE lease.
 *
 * @param inode the file
 * @param length bytes of the append before its encryption, at least 1
 * @param encrypted not to be changed
 */
public record AppendCommand(InodeId inode, int length, byte[] encrypted)
        implements NamespaceCommand<InodeRow> {

    @Override
    public InodeRow check(NamespaceTables tables, Origin origin) {
        InodeRow row = NamespaceReads.inode(tables, origin.volume(), inode);
        Attributes file = row.attributes();
        if (!file.isRegular() || length < 1 || length > encrypted.length) {
            throw new FsException(Errno.EINVAL, "not an append to a regular file");
        }
        if (!isPlain(row)
                || file.size() > FileSize.MAX_BYTES - length
                || !row.appends().takes(file.size(), encrypted)) {
            throw new FsException(Errno.EAGAIN, "this append needs the lease");
        }
        return row;
    }

    /**
     * Whether a write changes only the bytes, the size and the times. The file must have a sector
     * already: tar(1) takes a file without blocks for a hole.
     */
    public static boolean isPlain(InodeRow row) {
        return (row.attributes().mode() & (Modes.SETUID | Modes.SETGID)) == 0
                && !row.hasXattrBit(InodeRow.CAPABILITY)
                && !row.hasFlag(InodeEdit.IMMUTABLE)
                && row.attributes().allocatedSectors() > 0;
    }

    @Override
    public CommandOutcome apply(InodeRow row, NamespaceTables tables, Origin origin) {
        long offset = row.attributes().size();
        InodeEdit edit = InodeEdit.of(row).contentChanged(origin.timeNs());
        edit.appends = row.appends().with(offset, length, encrypted);
        edit.grow(offset + length, edit.appends.sectors() - row.appends().sectors());
        return CommandOutcome.ofInode(edit.put(tables));
    }

    @Override
    public void forEachTouched(NamespaceTables tables, Consumer<InodeId> action) {
        action.accept(inode);
    }
}
