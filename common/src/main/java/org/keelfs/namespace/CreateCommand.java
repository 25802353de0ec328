package org.keelfs.namespace;

import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.InvariantViolation;
import org.keelfs.model.Attributes;
import org.keelfs.model.Caller;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.LinuxCapability;
import org.keelfs.model.Name;
import org.keelfs.schema.Counter;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.NamespaceTables;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.XattrRow;

/**
 * Creates an inode, for open(O_CREAT), mkdir, mknod, symlink and O_TMPFILE.
 *
 * @param parent directory
 * @param name name of the new entry; empty when unnamed
 * @param mode whole st_mode
 * @param umask applied unless the parent has a default ACL
 * @param rdev device number of a device node
 * @param target target of a symlink, otherwise empty; must not be modified
 * @param unnamed true for O_TMPFILE: the inode has no entry and link count 0, and is pinned by the
 *     session
 * @param open whether the reply carries a write lease; the command itself does not use this
 * @param inode number of the new inode, from the session's pool, or 0 to let the server allocate
 *     one
 * @param builds whether a new directory is under construction by the session, or a new file shares
 *     the construction of its directory
 */
public record CreateCommand(
        InodeId parent,
        Name name,
        int mode,
        int umask,
        int rdev,
        byte[] target,
        boolean unnamed,
        boolean open,
        long inode,
        boolean builds)
        implements NamespaceCommand<InodeRow> {
    /**
     * st_size of every directory. Applications expect the size of a block, and nothing depends on
     * it.
     */
    public static final long DIRECTORY_BYTES = 4096;

    /** Only st_nlink limits the number of subdirectories, as on XFS. */
    static final int LINK_COUNT_MAX = Integer.MAX_VALUE;

    /** PATH_MAX of limits.h without its NUL. */
    public static final int TARGET_BYTES_MAX = 4095;

    /** The limit in a private volume, which leaves space for a nonce and a tag. */
    public static final int ENCRYPTED_TARGET_BYTES_MAX = TARGET_BYTES_MAX + 64;

    /** A command that marks nothing as under construction. */
    public CreateCommand(
            InodeId parent,
            Name name,
            int mode,
            int umask,
            int rdev,
            byte[] target,
            boolean unnamed,
            boolean open,
            long inode) {
        this(parent, name, mode, umask, rdev, target, unnamed, open, inode, false);
    }

    /** An inode with this mode, without a target, and with the device number 0. */
    public static CreateCommand of(InodeId parent, Name name, int mode) {
        return new CreateCommand(parent, name, mode, 0, 0, InodeRow.NO_TARGET, false, false, 0);
    }

    /** Whether the command puts a new directory under construction. */
    public boolean buildsDirectory() {
        return builds && (mode & ~Modes.ALL) == FileType.DIRECTORY.modeBits();
    }

    /** Returns a copy with this number for the new inode. */
    public CreateCommand withInode(long number) {
        return new CreateCommand(
                parent, name, mode, umask, rdev, target, unnamed, open, number, builds);
    }

    /** Returns the parent. */
    @Override
    public InodeRow check(NamespaceTables tables, Origin origin) {
        FileType type = typeOrThrow();
        requireTarget(tables, origin, type);
        InodeRow directory = NamespaceReads.directory(tables, origin.volume(), parent);
        Caller caller = origin.caller();
        if (!unnamed) {
            requireAbsent(tables, directory, caller);
        } else if (type != FileType.REGULAR) {
            throw new FsException(Errno.EINVAL, "only a regular file can be made without a name");
        }
        Permissions.requireMayCreate(tables, directory, caller);
        boolean device = type == FileType.BLOCK_DEVICE || type == FileType.CHARACTER_DEVICE;
        boolean whiteout = type == FileType.CHARACTER_DEVICE && rdev == 0;
        if (device && !whiteout && !caller.has(LinuxCapability.MKNOD)) {
            throw new FsException(Errno.EPERM, "device nodes need CAP_MKNOD");
        }
        if (type == FileType.DIRECTORY && directory.attributes().linkCount() >= LINK_COUNT_MAX) {
            throw new FsException(Errno.EMLINK, "the directory has too many subdirectories");
        }
        if (inode != 0 && !sessionOrThrow(tables, origin).pool().contains(inode)) {
            throw new FsException(Errno.EINVAL, "inode number " + inode + " is not of the pool");
        }
        return directory;
    }

    private static SessionRow sessionOrThrow(NamespaceTables tables, Origin origin) {
        SessionRow row = tables.session(origin.session());
        if (row == null) {
            throw new FsException(Errno.EINVAL, "no session " + origin.session());
        }
        return row;
    }

    /**
     * Returns the number that the session chose, or else the next free one, and marks it as used.
     */
    private InodeId number(NamespaceTables tables, Origin origin) {
        if (inode == 0) {
            return new InodeId(tables.draw(Counter.INODE));
        }
        SessionRow session = sessionOrThrow(tables, origin);
        tables.putSession(session.withPool(session.pool().after(inode)));
        return new InodeId(inode);
    }

    private FileType typeOrThrow() {
        try {
            return FileType.ofMode(mode);
        } catch (IllegalArgumentException unknown) {
            throw new FsException(Errno.EINVAL, String.valueOf(unknown.getMessage()));
        }
    }

    private void requireTarget(NamespaceTables tables, Origin origin, FileType type) {
        if (type == FileType.SYMLINK && target.length == 0) {
            throw new FsException(Errno.ENOENT, "the target of a symlink is empty");
        }
        if (!NamespaceReads.fits(
                tables,
                origin.volume(),
                target.length,
                TARGET_BYTES_MAX,
                ENCRYPTED_TARGET_BYTES_MAX)) {
            throw new FsException(Errno.ENAMETOOLONG, "the target of a symlink is too long");
        }
    }

    private void requireAbsent(NamespaceTables tables, InodeRow directory, Caller caller) {
        if (NamespaceReads.isSelfOrParent(name)
                || NamespaceReads.find(tables, directory, name, caller) != null) {
            throw new FsException(Errno.EEXIST, "the name exists");
        }
    }

    @Override
    public CommandOutcome apply(InodeRow directory, NamespaceTables tables, Origin origin) {
        InodeRow row = newInode(directory, tables, origin);
        InodeRow created =
                row.withMark(ConstructionRules.ofNew(tables, this, row, directory, origin));
        tables.putInode(created);
        tables.addTo(Counter.LIVE_INODES, 1);
        EarlyChunks.adopt(tables, created, origin.session());
        if (unnamed) {
            tables.putPin(created.id(), origin.session());
            return CommandOutcome.ofInode(created);
        }
        InodeEdit edit = InodeEdit.of(directory).contentChanged(origin.timeNs());
        if (created.isDirectory()) {
            edit.addLinks(1);
        }
        long position = edit.nextPosition++;
        tables.putEntry(
                parent, new EntryRow(name, created.id(), created.attributes().type(), position));
        InodeRow changed = edit.put(tables);
        return new CommandOutcome(
                null, created.attributes(), changed.attributes(), null, null, position, null);
    }

    private InodeRow newInode(InodeRow directory, NamespaceTables tables, Origin origin) {
        FileType type = typeOrThrow();
        InodeId id = number(tables, origin);
        boolean groupOfParent = (directory.attributes().mode() & Modes.SETGID) != 0;
        int gid = groupOfParent ? directory.attributes().gid() : origin.caller().gid();
        int bits = permissionBits(type, directory, origin.caller());
        var acls = new InheritedAcls(id, type);
        if (directory.hasXattrBit(InodeRow.DEFAULT_ACL) && type != FileType.SYMLINK) {
            bits = acls.inherit(tables, directory.id(), bits);
        } else if (type != FileType.SYMLINK) {
            bits &= ~(umask & Modes.PERMISSIONS);
        }
        boolean isDirectory = type == FileType.DIRECTORY;
        if (isDirectory && groupOfParent) {
            bits |= Modes.SETGID;
        }
        int links = unnamed ? 0 : isDirectory ? 2 : 1;
        boolean device = type == FileType.BLOCK_DEVICE || type == FileType.CHARACTER_DEVICE;
        long now = origin.timeNs();
        return new InodeRow(
                new Attributes(
                        id,
                        type,
                        bits,
                        origin.caller().uid(),
                        gid,
                        links,
                        device ? rdev : 0,
                        isDirectory
                                ? DIRECTORY_BYTES
                                : type == FileType.SYMLINK ? target.length : 0,
                        0,
                        now,
                        now,
                        now,
                        now,
                        0,
                        1),
                directory.volume(),
                isDirectory ? directory.id() : new InodeId(0),
                EntryRow.FIRST_POSITION,
                0,
                acls.xattrBits,
                acls.xattrBytes,
                type == FileType.SYMLINK ? target : InodeRow.NO_TARGET,
                unnamed);
    }

    /** vfs_prepare_mode of fs/namei.c, without the umask. */
    private int permissionBits(FileType type, InodeRow directory, Caller caller) {
        Attributes a = directory.attributes();
        return switch (type) {
            case SYMLINK -> Modes.PERMISSIONS;
            case DIRECTORY -> mode & (Modes.PERMISSIONS | Modes.STICKY);
            default -> {
                int bits = mode & Modes.ALL;
                int setgidExecutable = Modes.SETGID | Modes.GROUP_EXECUTE;
                boolean loses =
                        (bits & setgidExecutable) == setgidExecutable
                                && (a.mode() & Modes.SETGID) != 0
                                && !Permissions.mayUseGroup(caller, a);
                yield loses ? bits & ~Modes.SETGID : bits;
            }
        };
    }

    @Override
    public void forEachTouched(NamespaceTables tables, Consumer<InodeId> action) {
        if (!unnamed) {
            action.accept(parent);
        }
    }

    /** Access control lists that a new inode inherits from its directory's default list. */
    private static final class InheritedAcls {
        private final InodeId inode;
        private final FileType type;
        int xattrBits;
        int xattrBytes;

        InheritedAcls(InodeId inode, FileType type) {
            this.inode = inode;
            this.type = type;
        }

        /** Stores the lists and returns the mode that fits them. */
        int inherit(NamespaceTables tables, InodeId directory, int mode) {
            byte[] value = tables.xattr(directory, Acl.DEFAULT);
            Acl inherited = value == null ? null : Acl.decode(value);
            if (inherited == null) {
                throw new InvariantViolation(directory + " says it has a default ACL");
            }
            Acl.Fitted fitted = inherited.fitTo(mode);
            if (!inherited.isMinimal()) {
                store(tables, Acl.ACCESS, fitted.acl().encode(), InodeRow.ACCESS_ACL);
            }
            if (type == FileType.DIRECTORY) {
                store(tables, Acl.DEFAULT, value, InodeRow.DEFAULT_ACL);
            }
            return fitted.mode();
        }

        private void store(NamespaceTables tables, Name aclName, byte @Nullable [] value, int bit) {
            byte[] stored = value == null ? new byte[0] : value;
            tables.putXattr(inode, new XattrRow(aclName, stored));
            xattrBits |= bit;
            xattrBytes += aclName.length() + stored.length;
        }
    }
}
