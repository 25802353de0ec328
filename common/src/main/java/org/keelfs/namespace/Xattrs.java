package org.keelfs.namespace;

import static org.keelfs.base.FsException.require;

import java.nio.charset.StandardCharsets;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.Caller;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.LinuxCapability;
import org.keelfs.model.Name;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.NamespaceTables;
import org.keelfs.schema.VolumeRow;
import org.keelfs.schema.XattrRow;

/** Names, limits and permission checks of extended attributes, as in xattr(7) and fs/xattr.c. */
public final class Xattrs {
    /** XATTR_SIZE_MAX of limits.h. */
    public static final int VALUE_BYTES_MAX = 64 * 1024;

    /** The limit in a private volume, which leaves space for a nonce and a tag. */
    public static final int ENCRYPTED_VALUE_BYTES_MAX = VALUE_BYTES_MAX + 64;

    /** XATTR_NAME_MAX of limits.h. */
    public static final int NAME_BYTES_MAX = 255;

    /**
     * Maximum total size of the names and values of one inode, so that they fit into a reply of at
     * most 1 MiB together with other data.
     */
    public static final int TOTAL_BYTES_MAX = 256 * 1024;

    /**
     * The attribute of the root directory that holds the rules of {@code keelfs pack}. A rule can
     * choose a weak erasure code for other users' files, so write permission on the directory is
     * not enough: a change needs CAP_SYS_ADMIN, or the owner of a private volume.
     */
    public static final Name PACK_RULES = Name.of("security.keelfs.pack");

    /**
     * The attribute that records which snapshot {@code keelfs import} has copied into a directory.
     * It is hidden from listings, so that copies do not carry it along.
     */
    public static final Name IMPORT_STATE = Name.of("user.keelfs.import");

    /** The attribute with the capabilities that an executable gets when it is run. */
    public static final Name CAPABILITY = Name.of("security.capability");

    private enum Namespace {
        USER("user."),
        TRUSTED("trusted."),
        SECURITY("security."),
        SYSTEM("system.");

        private final byte[] prefix;

        Namespace(String prefix) {
            this.prefix = prefix.getBytes(StandardCharsets.US_ASCII);
        }

        boolean holds(Name name) {
            return name.length() >= prefix.length
                    && java.util.Arrays.equals(
                            name.bytes(), 0, prefix.length, prefix, 0, prefix.length);
        }
    }

    private static final String NO_USER_ATTRIBUTES =
            "only files and directories have user attributes";

    private static final String NAME_LENGTH = "an attribute's name has 1 to 255 bytes";

    private Xattrs() {}

    /** Returns whether reading this attribute requires read permission on the file. */
    public static boolean isOfUsers(Name name) {
        return Namespace.USER.holds(name);
    }

    public static boolean isAcl(Name name) {
        return name.equals(Acl.ACCESS) || name.equals(Acl.DEFAULT);
    }

    /** Whether getxattr(2) gives this attribute to a caller without CAP_SYS_ADMIN. */
    public static boolean isShownWithoutCapability(Name name, boolean mayRead) {
        return !Namespace.TRUSTED.holds(name) && (mayRead || !Namespace.USER.holds(name));
    }

    /** Throws like getxattr(2) for names that no file can have. */
    public static void requireNamespace(Name name) {
        var _ = namespaceOrThrow(name);
    }

    static void requireMayChange(NamespaceTables tables, InodeRow row, Name name, Caller caller) {
        require(
                NamespaceReads.fits(
                        tables,
                        row.volume(),
                        name.length(),
                        NAME_BYTES_MAX,
                        Name.ENCRYPTED_BYTES_MAX),
                Errno.ERANGE,
                NAME_LENGTH);
        Namespace namespace = namespaceOrThrow(name);
        require(
                !row.hasFlag(InodeEdit.IMMUTABLE | InodeEdit.APPEND_ONLY),
                Errno.EPERM,
                "the file is append-only or immutable");
        switch (namespace) {
            case TRUSTED ->
                    require(
                            caller.has(LinuxCapability.SYS_ADMIN),
                            Errno.EPERM,
                            "trusted attributes need CAP_SYS_ADMIN");
            case SECURITY -> {
                boolean forPrograms = name.equals(CAPABILITY);
                LinuxCapability needed =
                        forPrograms ? LinuxCapability.SETFCAP : LinuxCapability.SYS_ADMIN;
                require(
                        (forPrograms ? caller.has(needed, row.attributes()) : caller.has(needed))
                                || (name.equals(PACK_RULES)
                                        && isOwnPrivateRoot(tables, row, caller)),
                        Errno.EPERM,
                        "this attribute needs CAP_" + needed);
            }
            case SYSTEM -> {
                boolean symlink = row.attributes().type() == FileType.SYMLINK;
                require(!symlink, Errno.EOPNOTSUPP, "a symlink has no access control list");
                require(
                        Permissions.isOwnerOrCapable(row, caller),
                        Errno.EPERM,
                        "only the owner changes access control lists");
            }
            case USER -> requireMayChangeUser(tables, row, caller);
        }
    }

    /**
     * The root of a private volume belongs to the volume's owner, and no member can change that.
     */
    private static boolean isOwnPrivateRoot(NamespaceTables tables, InodeRow row, Caller caller) {
        return tables.volume(row.volume()) instanceof VolumeRow volume
                && volume.isPrivate()
                && volume.root().equals(row.id())
                && row.attributes().uid() == caller.uid();
    }

    private static void requireMayChangeUser(NamespaceTables tables, InodeRow row, Caller caller) {
        require(takesUserAttributes(row), Errno.EPERM, NO_USER_ATTRIBUTES);
        boolean sticky = row.isDirectory() && (row.attributes().mode() & Modes.STICKY) != 0;
        require(
                !sticky || Permissions.isOwnerOrCapable(row, caller),
                Errno.EPERM,
                "only the owner changes attributes of a sticky directory");
        Permissions.require(tables, row, caller, Modes.WRITE);
    }

    private static boolean takesUserAttributes(InodeRow row) {
        return row.isDirectory() || row.attributes().isRegular();
    }

    private static Namespace namespaceOrThrow(Name name) {
        require(
                name.length() > 0 && name.length() <= Name.ENCRYPTED_BYTES_MAX,
                Errno.ERANGE,
                NAME_LENGTH);
        for (Namespace namespace : Namespace.values()) {
            if (namespace.holds(name)) {
                require(
                        namespace != Namespace.SYSTEM || isAcl(name),
                        Errno.EOPNOTSUPP,
                        "an unknown system attribute");
                require(
                        name.length() > namespace.prefix.length,
                        Errno.EINVAL,
                        "the attribute's name ends after its prefix");
                return namespace;
            }
        }
        throw new FsException(Errno.EOPNOTSUPP, "an unknown prefix of an attribute");
    }

    /** Bytes of all attributes when this one has this value. */
    public static int totalWith(NamespaceTables tables, InodeRow row, XattrRow xattr) {
        return row.xattrBytes() - bytesOf(tables, row.id(), xattr.name()) + bytesOf(xattr);
    }

    static void put(NamespaceTables tables, InodeEdit edit, InodeId inode, XattrRow xattr) {
        edit.xattrBytes += bytesOf(xattr) - bytesOf(tables, inode, xattr.name());
        edit.xattrBits |= bitOf(xattr.name());
        tables.putXattr(inode, xattr);
    }

    static void remove(NamespaceTables tables, InodeEdit edit, InodeId inode, Name name) {
        edit.xattrBytes -= bytesOf(tables, inode, name);
        edit.xattrBits &= ~bitOf(name);
        tables.deleteXattr(inode, name);
    }

    /** The {@link InodeRow#xattrBits} of an inode with attributes of these names. */
    public static int bitsOf(Iterable<Name> names) {
        int bits = 0;
        for (Name name : names) {
            bits |= bitOf(name);
        }
        return bits;
    }

    private static int bitOf(Name name) {
        if (name.equals(Acl.ACCESS)) {
            return InodeRow.ACCESS_ACL;
        }
        if (name.equals(Acl.DEFAULT)) {
            return InodeRow.DEFAULT_ACL;
        }
        return name.equals(CAPABILITY) ? InodeRow.CAPABILITY : 0;
    }

    private static int bytesOf(NamespaceTables tables, InodeId inode, Name name) {
        byte[] value = tables.xattr(inode, name);
        return value == null ? 0 : name.length() + value.length;
    }

    /** What an attribute adds to {@link InodeRow#xattrBytes}. */
    public static int bytesOf(XattrRow xattr) {
        return xattr.name().length() + xattr.value().length;
    }
}
