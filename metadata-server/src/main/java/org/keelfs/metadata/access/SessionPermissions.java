package org.keelfs.metadata.access;

import java.util.List;
import org.keelfs.base.Errno;
import org.keelfs.model.Attributes;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.model.VolumeRole;
import org.keelfs.namespace.InodeEdit;
import org.keelfs.namespace.Modes;
import org.keelfs.namespace.NamespaceReads;
import org.keelfs.namespace.Permissions;
import org.keelfs.namespace.Xattrs;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.NamespaceTables;
import org.keelfs.schema.XattrRow;

/**
 * Decides whether an inode's mode and ACL permit an operation to any of a session's user and group
 * ids (DESIGN, "Permissions"). The server does not see open files, so, as in NFS, the owner may do
 * everything, and permission to write or execute a file implies permission to read it (RFC 1813,
 * section 4.4).
 */
public final class SessionPermissions {
    /** What a session wants to do with an inode. */
    public enum Use {
        /** Get its attributes. */
        STAT,
        /** Look names up in a directory. */
        SEARCH,
        /** Read a file, list a directory, or get attributes of the namespace "user". */
        READ,
        /** Change the contents of a file, or hold the delegation of a directory. */
        WRITE
    }

    private static final int ALL = Modes.READ | Modes.WRITE | Modes.EXECUTE;

    private SessionPermissions() {}

    public static boolean allows(
            NamespaceTables tables, SessionPrivileges privileges, InodeRow row, Use use) {
        if (use == Use.WRITE && row.id().isInSnapshot()) {
            return false;
        }
        if (!privileges.isUnprivileged()) {
            return true;
        }
        return switch (use) {
            case STAT -> true;
            case SEARCH -> has(tables, privileges, row, Modes.EXECUTE);
            case READ ->
                    has(tables, privileges, row, Modes.READ)
                            || (!row.isDirectory()
                                    && (has(tables, privileges, row, Modes.WRITE)
                                            || has(tables, privileges, row, Modes.EXECUTE)));
            case WRITE ->
                    privileges.role() == VolumeRole.WRITER
                            && !row.hasFlag(InodeEdit.IMMUTABLE)
                            && has(tables, privileges, row, row.isDirectory() ? ALL : Modes.WRITE);
        };
    }

    /** The errno for a use that is not allowed. */
    public static Errno refusal(SessionPrivileges privileges, Use use) {
        return use == Use.WRITE && privileges.role() == VolumeRole.READER
                ? Errno.EROFS
                : Errno.EACCES;
    }

    /** The extended attributes that the session may see. */
    public static List<XattrRow> xattrs(
            NamespaceTables tables, SessionPrivileges privileges, InodeRow row) {
        List<XattrRow> all = NamespaceReads.xattrs(tables, row);
        if (all.isEmpty() || !privileges.isUnprivileged()) {
            return all;
        }
        boolean reads = allows(tables, privileges, row, Use.READ);
        return all.stream()
                .filter(xattr -> Xattrs.isShownWithoutCapability(xattr.name(), reads))
                .toList();
    }

    /**
     * @param mask of access(2)
     */
    static boolean has(
            NamespaceTables tables, SessionPrivileges privileges, InodeRow row, int mask) {
        Attributes inode = row.attributes();
        if (privileges.hasUid(inode.uid())) {
            return true;
        }
        boolean listed = row.hasXattrBit(InodeRow.ACCESS_ACL) && (inode.mode() & 0070) != 0;
        // A host may act as a user without any group, but a user's session always has the user's
        // groups.
        if (!privileges.isLoggedInUser() && (inode.mode() & mask) == mask) {
            return true;
        }
        if (listed) {
            return Permissions.accessAcl(tables, row).allows(privileges, inode.gid(), mask);
        }
        return ((privileges.hasGid(inode.gid()) ? inode.mode() >> 3 : inode.mode()) & mask) == mask;
    }
}
