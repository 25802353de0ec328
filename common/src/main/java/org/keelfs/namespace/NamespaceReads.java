package org.keelfs.namespace;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.NamespaceTables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.schema.XattrRow;

/** Reads the namespace of a volume. Throws FsException like the system calls. */
public final class NamespaceReads {
    private static final Name SELF = Name.of(".");
    private static final Name PARENT = Name.of("..");

    private NamespaceReads() {}

    /** The inode, also an orphan. ESTALE when it does not exist or belongs to another volume. */
    public static InodeRow inode(NamespaceTables tables, int volume, InodeId id) {
        InodeRow row = tables.inode(id);
        if (row == null || row.volume() != volume) {
            throw new FsException(Errno.ESTALE, "the inode does not exist");
        }
        return row;
    }

    /** Whether the inode exists in another volume. */
    public static boolean isOfOtherVolume(NamespaceTables tables, int volume, InodeId id) {
        InodeRow row = tables.inode(id);
        return row != null && row.volume() != volume;
    }

    /** The directory, or ENOTDIR. */
    public static InodeRow directory(NamespaceTables tables, int volume, InodeId id) {
        InodeRow row = inode(tables, volume, id);
        if (!row.isDirectory()) {
            throw new FsException(Errno.ENOTDIR, "not a directory");
        }
        return row;
    }

    /**
     * Looks up a name, including "." and "..". Throws ENOENT if there is no such entry, and EACCES
     * without search permission.
     */
    public static InodeRow lookup(
            NamespaceTables tables, int volume, InodeId directory, Name name, Caller caller) {
        InodeRow row = directory(tables, volume, directory);
        Permissions.require(tables, row, caller, Modes.EXECUTE);
        if (name.equals(SELF)) {
            return row;
        }
        if (name.equals(PARENT)) {
            return inode(tables, volume, row.parent());
        }
        requireLength(tables, volume, name);
        EntryRow entry = tables.entry(directory, name);
        InodeRow found = entry == null ? null : tables.inode(entry.inode());
        if (found == null) {
            throw new FsException(Errno.ENOENT, "the name does not exist");
        }
        return found;
    }

    /** All extended attributes. The adapter hides trusted.* from ordinary users. */
    public static List<XattrRow> xattrs(NamespaceTables tables, InodeRow inode) {
        return inode.xattrBytes() == 0 ? List.of() : tables.xattrs(inode.id());
    }

    static boolean isSelfOrParent(Name name) {
        return name.equals(SELF) || name.equals(PARENT);
    }

    static boolean isSelf(Name name) {
        return name.equals(SELF);
    }

    /** Returns the entry with this name, or null. Checks the caller's search permission. */
    static @Nullable EntryRow find(
            NamespaceTables tables, InodeRow directory, Name name, Caller caller) {
        Permissions.require(tables, directory, caller, Modes.EXECUTE);
        requireLength(tables, directory.volume(), name);
        if (directory.attributes().linkCount() == 0) {
            throw new FsException(Errno.ENOENT, "the directory is removed");
        }
        return tables.entry(directory.id(), name);
    }

    /** The inode of an entry. The inode exists as long as the entry. */
    static InodeRow named(NamespaceTables tables, EntryRow entry) {
        InodeRow row = tables.inode(entry.inode());
        if (row == null) {
            throw new org.keelfs.base.InvariantViolation(
                    "entry " + entry + " names an inode that does not exist");
        }
        return row;
    }

    /**
     * Whether a name or a value of this many bytes is allowed. A private volume has the longer,
     * encrypted forms.
     */
    static boolean fits(
            NamespaceTables tables, int volume, int bytes, int plainMax, int encryptedMax) {
        if (bytes <= plainMax) {
            return true;
        }
        VolumeRow row = tables.volume(volume);
        return row != null && row.isPrivate() && bytes <= encryptedMax;
    }

    private static void requireLength(NamespaceTables tables, int volume, Name name) {
        if (name.length() == 0) {
            throw new FsException(Errno.ENOENT, "the name is empty");
        }
        if (!fits(tables, volume, name.length(), Name.BYTES_MAX, Name.ENCRYPTED_BYTES_MAX)) {
            throw new FsException(Errno.ENAMETOOLONG, "a name has up to 255 bytes");
        }
        for (byte b : name.bytes()) {
            if (b == 0 || b == '/') {
                throw new FsException(Errno.EINVAL, "a name has no NUL and no slash");
            }
        }
    }
}
