package org.keelfs.namespace;

import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.Invariant;
import org.keelfs.model.Attributes;
import org.keelfs.model.Caller;
import org.keelfs.model.LinuxCapability;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.NamespaceTables;

/**
 * Checks permissions by mode bits, groups, access control lists, capabilities and inode flags, like
 * fs/namei.c.
 */
public final class Permissions {
    private Permissions() {}

    /**
     * Throws EACCES, or EPERM for a write to an immutable inode.
     *
     * @param mask of access(2): R_OK 4, W_OK 2, X_OK 1
     */
    public static void require(NamespaceTables tables, InodeRow inode, Caller caller, int mask) {
        if ((mask & Modes.WRITE) != 0 && inode.hasFlag(InodeEdit.IMMUTABLE)) {
            throw new FsException(Errno.EPERM, inode.id() + " is immutable");
        }
        if (!allows(tables, inode, caller, mask)) {
            throw new FsException(Errno.EACCES, "no permission for " + inode.id());
        }
    }

    /** Whether mode bits, access control list or capabilities allow the whole mask. */
    public static boolean allows(NamespaceTables tables, InodeRow inode, Caller caller, int mask) {
        return overrides(inode.attributes(), caller, mask)
                || allowsByMode(tables, inode, caller, mask);
    }

    /** Whether capabilities alone allow the whole mask, as in generic_permission of fs/namei.c. */
    public static boolean overrides(Attributes inode, Caller caller, int mask) {
        boolean reads = inode.isDirectory() ? (mask & Modes.WRITE) == 0 : (mask & ~Modes.READ) == 0;
        if (reads && caller.has(LinuxCapability.DAC_READ_SEARCH, inode)) {
            return true;
        }
        boolean runs = (mask & Modes.EXECUTE) != 0 && !inode.isDirectory();
        return caller.has(LinuxCapability.DAC_OVERRIDE, inode)
                && (!runs || (inode.mode() & 0111) != 0);
    }

    /**
     * Returns whether mode bits, access control list or capabilities allow the whole mask. This
     * variant is for a mount, which has no tables.
     *
     * @param list supplies the encoded access control list, or null. Called only if the result
     *     depends on it
     */
    public static boolean allows(
            Attributes inode, Supplier<byte @Nullable []> list, Caller caller, int mask) {
        Supplier<@Nullable Acl> decoded =
                () -> {
                    byte[] value = list.get();
                    return value == null ? null : Acl.decode(value);
                };
        return overrides(inode, caller, mask) || allowsByMode(inode, decoded, caller, mask);
    }

    private static boolean allowsByMode(
            NamespaceTables tables, InodeRow inode, Caller caller, int mask) {
        return allowsByMode(
                inode.attributes(),
                () -> inode.hasXattrBit(InodeRow.ACCESS_ACL) ? accessAcl(tables, inode) : null,
                caller,
                mask);
    }

    private static boolean allowsByMode(
            Attributes inode, Supplier<@Nullable Acl> list, Caller caller, int mask) {
        int mode = inode.mode();
        if (caller.uid() == inode.uid()) {
            return (mode >> 6 & mask) == mask;
        }
        Acl acl = (mode & 0070) == 0 ? null : list.get();
        if (acl != null) {
            return acl.allows(caller, inode.gid(), mask);
        }
        return ((caller.isInGroup(inode.gid()) ? mode >> 3 : mode) & mask) == mask;
    }

    public static Acl accessAcl(NamespaceTables tables, InodeRow inode) {
        byte[] value = tables.xattr(inode.id(), Acl.ACCESS);
        Acl acl = value == null ? null : Acl.decode(value);
        if (acl == null) {
            Invariant.check(false, "%s says it has an access control list", inode.id());
            throw new AssertionError();
        }
        return acl;
    }

    static boolean isOwnerOrCapable(InodeRow inode, Caller caller) {
        return caller.isOwnerOrCapable(inode.attributes());
    }

    /** Whether the caller may keep a setgid bit for the group of this file. */
    static boolean mayUseGroup(Caller caller, Attributes file) {
        return caller.has(LinuxCapability.FSETID, file) || caller.isInGroup(file.gid());
    }

    /** may_create of fs/namei.c, for a name that does not exist. */
    static void requireMayCreate(NamespaceTables tables, InodeRow directory, Caller caller) {
        if (directory.attributes().linkCount() == 0) {
            throw new FsException(Errno.ENOENT, "the directory is removed");
        }
        require(tables, directory, caller, Modes.WRITE | Modes.EXECUTE);
    }

    /** may_delete of fs/namei.c. */
    static void requireMayDelete(
            NamespaceTables tables,
            InodeRow directory,
            InodeRow victim,
            boolean asDirectory,
            Caller caller) {
        require(tables, directory, caller, Modes.WRITE | Modes.EXECUTE);
        FsException.require(
                !directory.hasFlag(InodeEdit.APPEND_ONLY),
                Errno.EPERM,
                "the directory is append-only");
        FsException.require(
                !isStickyAgainst(directory, victim, caller),
                Errno.EPERM,
                "in a sticky directory only an owner removes files");
        FsException.require(
                !victim.hasFlag(InodeEdit.APPEND_ONLY | InodeEdit.IMMUTABLE),
                Errno.EPERM,
                "the file is append-only or immutable");
        FsException.require(!asDirectory || victim.isDirectory(), Errno.ENOTDIR, "not a directory");
        FsException.require(asDirectory || !victim.isDirectory(), Errno.EISDIR, "a directory");
    }

    private static boolean isStickyAgainst(InodeRow directory, InodeRow victim, Caller caller) {
        return (directory.attributes().mode() & Modes.STICKY) != 0
                && caller.uid() != victim.attributes().uid()
                && caller.uid() != directory.attributes().uid()
                && !caller.has(LinuxCapability.FOWNER, victim.attributes());
    }
}
