package org.keelfs.namespace;

import static org.keelfs.base.FsException.require;

import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.NamespaceTables;
import org.keelfs.schema.XattrRow;

/**
 * setxattr(2). Setting system.posix_acl_access also sets the permission bits. A list that
 * permission bits can express is not stored.
 *
 * @param inode what changes
 * @param name with its namespace
 * @param value not to be changed
 * @param flags XATTR_CREATE 1, XATTR_REPLACE 2
 * @param killSgid an ACL clears setgid, as FUSE_SETXATTR_ACL_KILL_SGID asks
 */
public record SetXattrCommand(InodeId inode, Name name, byte[] value, int flags, boolean killSgid)
        implements NamespaceCommand<SetXattrCommand.Plan> {
    /** XATTR_CREATE of sys/xattr.h. */
    public static final int CREATE = 1;

    /** XATTR_REPLACE of sys/xattr.h. */
    public static final int REPLACE = 2;

    /**
     * The rows that apply needs.
     *
     * @param acl the decoded list, if the attribute is an access control list with entries
     */
    public record Plan(InodeRow row, @Nullable Acl acl) {}

    @Override
    public Plan check(NamespaceTables tables, Origin origin) {
        require((flags & ~(CREATE | REPLACE)) == 0, Errno.EINVAL, "unknown flags of setxattr");
        require(
                NamespaceReads.fits(
                        tables,
                        origin.volume(),
                        value.length,
                        Xattrs.VALUE_BYTES_MAX,
                        Xattrs.ENCRYPTED_VALUE_BYTES_MAX),
                Errno.E2BIG,
                "the value is too long");
        InodeRow row = NamespaceReads.inode(tables, origin.volume(), inode);
        Xattrs.requireMayChange(tables, row, name, origin.caller());
        boolean exists = tables.xattr(inode, name) != null;
        require((flags & CREATE) == 0 || !exists, Errno.EEXIST, "the attribute exists");
        require((flags & REPLACE) == 0 || exists, Errno.ENODATA, "the attribute does not exist");
        Acl acl = Xattrs.isAcl(name) ? Acl.decode(value) : null;
        require(
                acl == null || !name.equals(Acl.DEFAULT) || row.isDirectory(),
                Errno.EACCES,
                "only directories have default access control lists");
        int total = Xattrs.totalWith(tables, row, new XattrRow(name, value));
        require(
                total <= Xattrs.TOTAL_BYTES_MAX,
                Errno.ENOSPC,
                "the inode has no space for more attributes");
        return new Plan(row, acl);
    }

    @Override
    public CommandOutcome apply(Plan plan, NamespaceTables tables, Origin origin) {
        InodeEdit edit = InodeEdit.of(plan.row).attributesChanged(origin.timeNs());
        boolean access = name.equals(Acl.ACCESS);
        if (access && plan.acl != null) {
            setMode(edit, plan.acl, origin);
        }
        boolean kept = !Xattrs.isAcl(name) || (plan.acl != null && !isMinimalAccess(plan.acl));
        if (kept) {
            Xattrs.put(tables, edit, inode, new XattrRow(name, value));
        } else {
            Xattrs.remove(tables, edit, inode, name);
        }
        return CommandOutcome.ofInode(edit.putKeepingContents(tables));
    }

    private boolean isMinimalAccess(Acl acl) {
        return name.equals(Acl.ACCESS) && acl.isMinimal();
    }

    /** posix_acl_update_mode of fs/posix_acl.c. */
    private void setMode(InodeEdit edit, Acl acl, Origin origin) {
        Attributes old = edit.attributes;
        boolean losesSetgid = killSgid || !Permissions.mayUseGroup(origin.caller(), old);
        int kept = old.mode() & ~Modes.PERMISSIONS & (losesSetgid ? ~Modes.SETGID : ~0);
        edit.mode(kept | acl.modeBits());
    }

    @Override
    public void forEachTouched(NamespaceTables tables, Consumer<InodeId> action) {
        action.accept(inode);
    }
}
