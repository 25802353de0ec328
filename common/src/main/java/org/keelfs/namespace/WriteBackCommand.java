package org.keelfs.namespace;

import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileSize;
import org.keelfs.model.InodeId;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.NamespaceTables;

/**
 * Reports the changes of size, times and allocation that the holder of a WRITE lease made to a
 * file. This command can only increase the size. open(2) has already checked the user's write
 * permission.
 *
 * @param inode the file; for other types only the atime can be written back
 * @param size bytes; a larger file keeps its size
 * @param mtimeNs the new mtime, or 0 to leave it unchanged; the ctime is raised to at least this
 *     value
 * @param atimeNs the new atime, or 0 to leave it unchanged
 * @param allocatedDelta change of the allocation, in 4 KiB sectors
 * @param killSuidgid whether to clear setuid, setgid and capabilities, as a write by an
 *     unprivileged user does
 * @param fallocatedSize bytes; end of a fallocate without KEEP_SIZE, 0 for none
 * @param count replaces the count of allocated sectors, or null. Every other change that is seen
 *     leaves the count unconfirmed
 */
public record WriteBackCommand(
        InodeId inode,
        long size,
        long mtimeNs,
        long atimeNs,
        long allocatedDelta,
        boolean killSuidgid,
        long fallocatedSize,
        @Nullable SectorCount count)
        implements NamespaceCommand<InodeRow> {
    /** A write-back that knows only by how much the count of sectors has changed. */
    public WriteBackCommand(
            InodeId inode,
            long size,
            long mtimeNs,
            long atimeNs,
            long allocatedDelta,
            boolean killSuidgid,
            long fallocatedSize) {
        this(inode, size, mtimeNs, atimeNs, allocatedDelta, killSuidgid, fallocatedSize, null);
    }

    @Override
    public InodeRow check(NamespaceTables tables, Origin origin) {
        InodeRow row = NamespaceReads.inode(tables, origin.volume(), inode);
        long newSize = Math.max(size, fallocatedSize);
        boolean writes = newSize != 0 || allocatedDelta != 0 || count != null || killSuidgid;
        if (writes && !row.attributes().isRegular()) {
            throw new FsException(
                    row.isDirectory() ? Errno.EISDIR : Errno.EINVAL, "not a regular file");
        }
        if (newSize < 0 || newSize > FileSize.MAX_BYTES) {
            throw new FsException(Errno.EFBIG, "the file would be too large");
        }
        if (count != null && count.sectors() < 0) {
            throw new FsException(Errno.EINVAL, "a negative count of sectors");
        }
        return row;
    }

    @Override
    public CommandOutcome apply(InodeRow row, NamespaceTables tables, Origin origin) {
        Attributes old = row.attributes();
        InodeEdit edit = InodeEdit.of(row);
        if (!isUnseen()) {
            edit.grow(Math.max(size, fallocatedSize), allocatedDelta);
        }
        if (count != null) {
            edit.count(count);
        }
        long changedNs = Math.max(mtimeNs, killSuidgid ? origin.timeNs() : 0);
        edit.attributes =
                edit.attributes.withTimes(
                        atimeNs != 0 ? atimeNs : old.atimeNs(),
                        mtimeNs != 0 ? mtimeNs : old.mtimeNs(),
                        Math.max(old.ctimeNs(), changedNs));
        if (killSuidgid) {
            edit.killSuidSgid();
            if (row.hasXattrBit(InodeRow.CAPABILITY)) {
                Xattrs.remove(tables, edit, inode, Xattrs.CAPABILITY);
            }
        }
        return CommandOutcome.ofInode(isUnseen() ? edit.putUnseen(tables) : edit.put(tables));
    }

    @Override
    public boolean changesOnlyContentsOf(InodeId touched) {
        return size == 0 && !killSuidgid && fallocatedSize == 0;
    }

    /** An access time alone is not worth a recall of the leases of other readers. */
    @Override
    public boolean isUnseen() {
        return size == 0
                && mtimeNs == 0
                && allocatedDelta == 0
                && count == null
                && !killSuidgid
                && fallocatedSize == 0;
    }

    @Override
    public void forEachTouched(NamespaceTables tables, Consumer<InodeId> action) {
        action.accept(inode);
    }
}
