package org.keelfs.namespace;

import static org.keelfs.base.FsException.require;

import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.Attributes;
import org.keelfs.model.Caller;
import org.keelfs.model.FileSize;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.LinuxCapability;
import org.keelfs.model.SectorRun;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.NamespaceTables;
import org.keelfs.schema.XattrRow;

/**
 * chmod, chown, truncate, utimensat and FS_IOC_SETFLAGS in any combination. Null leaves a value
 * unchanged. The rules are those of notify_change and setattr_prepare in fs/attr.c. For setuid bits
 * they are those that FUSE documents for HANDLE_KILLPRIV_V2.
 *
 * @param inode the inode to change
 * @param mode permission bits (low 12)
 * @param uid new owner
 * @param gid new group
 * @param size bytes; truncation or extension
 * @param atimeNs nanoseconds since 1970
 * @param mtimeNs nanoseconds since 1970
 * @param flags the complete flags of FS_IOC_SETFLAGS
 * @param atimeNow atime becomes the command's time
 * @param mtimeNow mtime becomes the command's time
 * @param byOpenHandle true for ftruncate, where open(2) has already checked the write permission
 * @param killSuidgid clear setuid and setgid, as FATTR_KILL_SUIDGID asks
 * @param ctimeNs the ctime chosen by the holder of the WRITE lease, or 0 for the command's time
 */
public record SetAttributesCommand(
        InodeId inode,
        @Nullable Integer mode,
        @Nullable Integer uid,
        @Nullable Integer gid,
        @Nullable Long size,
        @Nullable Long atimeNs,
        @Nullable Long mtimeNs,
        @Nullable Integer flags,
        boolean atimeNow,
        boolean mtimeNow,
        boolean byOpenHandle,
        boolean killSuidgid,
        long ctimeNs)
        implements NamespaceCommand<InodeRow> {
    /** Flags that chattr(1) may set: immutable, append-only, no dump, no atime, sync. */
    static final int FLAGS_SUPPORTED =
            InodeEdit.IMMUTABLE | InodeEdit.APPEND_ONLY | 0x40 | 0x80 | 0x8;

    private static final String PROTECTED = "the inode is append-only or immutable";

    /** Returns a command that clears a file's setuid bit, setgid bit and capabilities. */
    public static SetAttributesCommand killPrivileges(InodeId inode) {
        return new SetAttributesCommand(
                inode, null, null, null, null, null, null, null, false, false, true, true, 0);
    }

    /** ftruncate(2). */
    public static SetAttributesCommand truncate(InodeId inode, long bytes) {
        return new SetAttributesCommand(
                inode, null, null, null, bytes, null, null, null, false, false, true, false, 0);
    }

    @Override
    public InodeRow check(NamespaceTables tables, Origin origin) {
        InodeRow row = NamespaceReads.inode(tables, origin.volume(), inode);
        Caller caller = origin.caller();
        if (size != null) {
            requireMayResize(tables, row, size, caller);
        }
        requireNotProtected(row);
        requireTimes(tables, row, caller);
        boolean owner = Permissions.isOwnerOrCapable(row, caller);
        requireOwnership(row, caller);
        if (mode != null) {
            if (row.attributes().type() == FileType.SYMLINK) {
                throw new FsException(Errno.EOPNOTSUPP, "a symlink has no mode of its own");
            }
            require(owner, Errno.EPERM, "only the owner changes the mode");
        }
        if (flags != null) {
            require(owner, Errno.EPERM, "only the owner changes inode flags");
            require((flags & ~FLAGS_SUPPORTED) == 0, Errno.EOPNOTSUPP, "unknown inode flags");
            int changed = (flags ^ row.attributes().flags()) & FLAGS_SUPPORTED;
            // An immutable inode must lose that flag before other flags can change, as on ext4.
            require(
                    changed == 0 || (row.attributes().flags() & flags & InodeEdit.IMMUTABLE) == 0,
                    Errno.EPERM,
                    "the inode is immutable");
            int privileged = InodeEdit.IMMUTABLE | InodeEdit.APPEND_ONLY;
            require(
                    (changed & privileged) == 0 || caller.has(LinuxCapability.LINUX_IMMUTABLE),
                    Errno.EPERM,
                    "the flags immutable and append-only need CAP_LINUX_IMMUTABLE");
            require(
                    (flags & privileged) == 0 || !row.attributes().isSharedDevice(),
                    Errno.EPERM,
                    "the hosts of a shared device would go on writing");
        }
        return row;
    }

    private void requireMayResize(
            NamespaceTables tables, InodeRow row, long newSize, Caller caller) {
        require(!row.isDirectory(), Errno.EISDIR, "a directory has no size to set");
        require(
                row.attributes().isRegular() && newSize >= 0,
                Errno.EINVAL,
                "not a regular file, or a negative size");
        if (!byOpenHandle) {
            Permissions.require(tables, row, caller, Modes.WRITE);
        }
        require(!row.hasFlag(InodeEdit.IMMUTABLE | InodeEdit.APPEND_ONLY), Errno.EPERM, PROTECTED);
        boolean growsBySectors =
                newSize >= row.attributes().size() && newSize % SectorRun.SECTOR_BYTES == 0;
        require(
                growsBySectors || !row.attributes().isSharedDevice(),
                Errno.EPERM,
                "a shared device only grows, by whole sectors");
        require(newSize <= FileSize.MAX_BYTES, Errno.EFBIG, "the file would be too large");
    }

    private void requireNotProtected(InodeRow row) {
        boolean explicit = mode != null || uid != null || gid != null || setsTimes();
        if (explicit) {
            require(
                    !row.hasFlag(InodeEdit.IMMUTABLE | InodeEdit.APPEND_ONLY),
                    Errno.EPERM,
                    PROTECTED);
        }
    }

    /** Only an owner may set explicit times, or set only one of the two times to now. */
    private boolean setsTimes() {
        return atimeNs != null || mtimeNs != null || (atimeNow != mtimeNow && size == null);
    }

    private void requireTimes(NamespaceTables tables, InodeRow row, Caller caller) {
        if (setsTimes()) {
            require(
                    Permissions.isOwnerOrCapable(row, caller),
                    Errno.EPERM,
                    "only the owner sets times");
        } else if (atimeNow && mtimeNow) {
            require(!row.hasFlag(InodeEdit.IMMUTABLE), Errno.EPERM, "the inode is immutable");
            if (!Permissions.isOwnerOrCapable(row, caller) && size == null) {
                Permissions.require(tables, row, caller, Modes.WRITE);
            }
        }
    }

    private void requireOwnership(InodeRow row, Caller caller) {
        if (caller.has(LinuxCapability.CHOWN, row.attributes())) {
            return;
        }
        boolean owner = caller.uid() == row.attributes().uid();
        if (uid != null) {
            require(
                    owner && uid == row.attributes().uid(),
                    Errno.EPERM,
                    "a new owner needs CAP_CHOWN");
        }
        if (gid != null) {
            boolean member = caller.isInGroup(gid) || gid == row.attributes().gid();
            require(owner && member, Errno.EPERM, "the owner may only choose a group of its own");
        }
    }

    @Override
    public CommandOutcome apply(InodeRow row, NamespaceTables tables, Origin origin) {
        InodeEdit edit = InodeEdit.of(row).attributesChanged(origin.timeNs());
        if (size != null) {
            resize(tables, edit, row, size, origin.timeNs());
        }
        if (uid != null || gid != null) {
            chown(edit, origin.caller());
        }
        if (mode != null) {
            chmod(tables, edit, row, mode, origin.caller());
        }
        if (killSuidgid) {
            edit.killSuidSgid();
        }
        boolean losesCapability = killSuidgid || size != null || uid != null || gid != null;
        if (losesCapability && row.hasXattrBit(InodeRow.CAPABILITY)) {
            Xattrs.remove(tables, edit, inode, Xattrs.CAPABILITY);
        }
        setTimes(edit, origin.timeNs());
        if (flags != null) {
            edit.attributes =
                    edit.attributes.withFlags(
                            flags | (row.attributes().flags() & Attributes.SHARED_DEVICE));
        }
        return CommandOutcome.ofInode(
                size == null ? edit.putKeepingContents(tables) : edit.put(tables));
    }

    /**
     * Removes the chunks beyond the new end. Stale bytes in the last chunk remain, and the trim
     * bound records how far they may reach.
     */
    private void resize(
            NamespaceTables tables, InodeEdit edit, InodeRow row, long newSize, long nowNs) {
        edit.contentChanged(nowNs);
        long sectors = row.attributes().allocatedSectors();
        if (newSize < row.attributes().size() || row.trimBound() > newSize) {
            int chunkBytes = Chunks.chunkBytes(tables, row);
            long kept = FileSize.chunks(newSize, chunkBytes);
            Removals.removeChunks(tables, inode, kept);
            boolean partial = newSize % chunkBytes != 0 && tables.chunkAt(inode, kept - 1) != null;
            edit.trimBound = partial ? FileSize.chunkEnd(kept - 1, chunkBytes) : 0;
            long sectorsMax =
                    Math.ceilDiv(Math.max(newSize, edit.trimBound), SectorRun.SECTOR_BYTES);
            sectors = Math.min(sectors, sectorsMax);
        }
        edit.resize(newSize, sectors);
    }

    /**
     * A new owner or group clears setuid, even for root. The change also clears setgid if the group
     * may execute.
     */
    private void chown(InodeEdit edit, Caller caller) {
        Attributes old = edit.attributes;
        int mode = old.mode();
        if (!old.isDirectory()) {
            mode = edit.killSuidSgid().attributes.mode();
            mode &= Permissions.mayUseGroup(caller, old) ? ~0 : ~Modes.SETGID;
        }
        edit.attributes =
                old.withPrivileges(
                        mode, uid != null ? uid : old.uid(), gid != null ? gid : old.gid());
    }

    private void chmod(
            NamespaceTables tables, InodeEdit edit, InodeRow row, int bits, Caller caller) {
        boolean keepsSetgid = Permissions.mayUseGroup(caller, edit.attributes);
        edit.mode(bits & Modes.ALL & (keepsSetgid ? ~0 : ~Modes.SETGID));
        if (row.hasXattrBit(InodeRow.ACCESS_ACL)) {
            byte[] acl = Permissions.accessAcl(tables, row).withMode(bits).encode();
            Xattrs.put(tables, edit, inode, new XattrRow(Acl.ACCESS, acl));
        }
    }

    private void setTimes(InodeEdit edit, long nowNs) {
        Attributes old = edit.attributes;
        edit.attributes =
                old.withTimes(
                        time(atimeNow, atimeNs, old.atimeNs(), nowNs),
                        time(mtimeNow, mtimeNs, old.mtimeNs(), nowNs),
                        ctimeNs != 0 ? ctimeNs : old.ctimeNs());
    }

    private static long time(boolean now, @Nullable Long wanted, long old, long nowNs) {
        return now ? nowNs : wanted != null ? wanted : old;
    }

    @Override
    public void forEachTouched(NamespaceTables tables, Consumer<InodeId> action) {
        action.accept(inode);
    }
}
