package org.keelfs.client.permissions;

import java.nio.ByteBuffer;
import java.util.function.Consumer;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.CachedAttributes;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Created;
import org.keelfs.client.api.Entry;
import org.keelfs.client.api.ForwardingFileSystem;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.api.Opened;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.client.vfs.InodePermissions;
import org.keelfs.client.vfs.Vfs;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.model.VolumeRole;
import org.keelfs.namespace.Acl;
import org.keelfs.namespace.Modes;
import org.keelfs.namespace.Xattrs;

/**
 * Restricts the file system to the permissions of its session (DESIGN, "Permissions"). Each call is
 * given a caller identity that the session may act as. Metadata commands check that caller
 * themselves, and this class checks all other operations. Calls from a host with the role root pass
 * through unchanged. Thread-safe.
 *
 * <p>These checks exist so that applications get the same results as on a local disk. They are not
 * a security boundary; the servers enforce the permissions.
 */
public final class CheckedFileSystem extends ForwardingFileSystem {
    private static final Name DOT = Name.of(".");
    private static final Name DOT_DOT = Name.of("..");

    private final Vfs vfs;
    private final MetadataSession session;
    private final InodePermissions permissions;

    /** The caller mapping for the latest session. */
    private volatile SessionCallers callers;

    public CheckedFileSystem(Vfs vfs, MetadataSession session) {
        super(vfs);
        this.vfs = vfs;
        this.session = session;
        this.permissions = vfs.permissions();
        this.callers = new SessionCallers(session.privileges());
    }

    @Override
    public SessionPrivileges privileges() {
        return session.privileges();
    }

    private boolean checks() {
        return privileges().isUnprivileged();
    }

    @Override
    protected Call admit(Call call) {
        session.requireAdmitted();
        SessionPrivileges privileges = privileges();
        if (!privileges.isUnprivileged() && !privileges.isLoggedInUser()) {
            return call;
        }
        SessionCallers known = callers;
        if (!known.privileges().equals(privileges)) {
            known = new SessionCallers(privileges);
            callers = known;
        }
        return call.as(known.of(call.caller()));
    }

    /** Admits a call that changes something. */
    private Call writer(Call call) {
        Call admitted = admit(call);
        FsException.require(
                privileges().role() != VolumeRole.READER,
                Errno.EROFS,
                "the role reader may not change this volume");
        return admitted;
    }

    /** Admits a call that needs the given permissions on an inode. */
    private Call allowed(Call call, InodeId inode, int mask) {
        Call admitted = (mask & Modes.WRITE) != 0 ? writer(call) : admit(call);
        if (checks()) {
            permissions.require(admitted, inode, mask);
        }
        return admitted;
    }

    @Override
    public void access(Call call, InodeId inode, int mask) {
        var _ = allowed(call, inode, mask);
    }

    /**
     * Checks search permission, except for "." and "..", which are looked up only for an NFS file
     * handle and not as path components.
     */
    @Override
    public Entry lookup(Call call, InodeId parent, Name name) {
        boolean searches = checks() && !name.equals(DOT) && !name.equals(DOT_DOT);
        return inner.lookup(
                searches ? allowed(call, parent, Modes.EXECUTE) : admit(call), parent, name);
    }

    @Override
    public Opened open(Call call, InodeId inode, int flags) {
        return inner.open(allowed(call, inode, maskOf(flags)), inode, flags);
    }

    private static int maskOf(int flags) {
        if ((flags & OpenFlags.EXECUTE) != 0) {
            return Modes.EXECUTE;
        }
        boolean reads = (flags & OpenFlags.ACCESS_MASK) != OpenFlags.WRITE_ONLY;
        boolean writes = OpenFlags.writes(flags) || (flags & OpenFlags.TRUNCATE) != 0;
        return (reads ? Modes.READ : 0) | (writes ? Modes.WRITE : 0);
    }

    @Override
    public Opened openDirectory(Call call, InodeId inode, int flags) {
        return inner.openDirectory(allowed(call, inode, Modes.READ), inode, flags);
    }

    @Override
    public byte[] getXattr(Call call, InodeId inode, Name name) {
        boolean reads = checks() && Xattrs.isOfUsers(name);
        return inner.getXattr(reads ? allowed(call, inode, Modes.READ) : admit(call), inode, name);
    }

    @Override
    public CachedAttributes setAttributes(Call call, InodeId inode, AttributeChange change) {
        Call admitted = writer(call);
        if (!checks()) {
            return inner.setAttributes(admitted, inode, change);
        }
        // No command checks these two changes before they take effect: a truncate by path takes
        // the lease from other mounts, and clearing setuid and setgid is the first step of an
        // open(O_TRUNC).
        if ((change.size() != null && change.handle() == 0)
                || change.equals(AttributeChange.KILL_SUIDGID)) {
            permissions.require(admitted, inode, Modes.WRITE);
        }
        CachedAttributes answer =
                inner.setAttributes(
                        admitted, inode, change.size() == null ? change : change.killingSuidGid());
        if (change.mode() != null) {
            permissions.onChanged(inode);
        }
        return answer;
    }

    @Override
    public void setXattr(
            Call call, InodeId inode, Name name, byte[] value, int flags, boolean killSgid) {
        inner.setXattr(writer(call), inode, name, value, flags, killSgid);
        if (name.equals(Acl.ACCESS)) {
            permissions.onChanged(inode);
        }
    }

    @Override
    public void removeXattr(Call call, InodeId inode, Name name) {
        inner.removeXattr(writer(call), inode, name);
    }

    /** The rule of protected_hardlinks in proc_sys_fs(5), which the server applies too. */
    @Override
    public Entry link(Call call, InodeId inode, InodeId newParent, Name newName) {
        Call admitted = writer(call);
        FsException.require(
                !checks()
                        || permissions.isOwner(admitted, inode)
                        || permissions.allows(admitted, inode, Modes.READ | Modes.WRITE),
                Errno.EPERM,
                "a link to another user's file needs permission to read and write it");
        return inner.link(admitted, inode, newParent, newName);
    }

    /**
     * Clears setuid and setgid in an unprivileged session. The kernel lets root keep these bits,
     * but no caller of such a session may.
     */
    @Override
    public int write(
            Call call,
            InodeId inode,
            long handle,
            long offset,
            ByteBuffer source,
            int flags,
            boolean killSuidGid,
            boolean fromPageCache) {
        return inner.write(
                writer(call),
                inode,
                handle,
                offset,
                source,
                flags,
                killSuidGid || (checks() && !fromPageCache),
                fromPageCache);
    }

    /**
     * Checks permissions and calls {@link Vfs#cloneFile}. Cloning a source that is not in a
     * snapshot needs its WRITE lease, and therefore write permission.
     */
    public void cloneFile(Call call, InodeId source, InodeId target) {
        vfs.cloneFile(
                allowed(
                        call,
                        source,
                        source.isInSnapshot() ? Modes.READ : Modes.READ | Modes.WRITE),
                source,
                target);
    }

    /** Checks that the source in a snapshot may be read, and calls {@link Vfs#replaceContents}. */
    public void replaceContents(
            Call call, InodeId source, InodeId target, long handle, Consumer<Attributes> check) {
        vfs.replaceContents(allowed(call, source, Modes.READ), source, target, handle, check);
    }

    /** Whether the role, the mode and the ACL let the caller write a file. */
    public boolean mayWrite(Call call, InodeId inode) {
        return !checks()
                || (privileges().role() != VolumeRole.READER
                        && permissions.allows(admit(call), inode, Modes.WRITE));
    }

    /** Checks write permission and calls {@link Vfs#setShared}. */
    public void setShared(Call call, InodeId inode, boolean shared) {
        vfs.setShared(allowed(call, inode, Modes.WRITE), inode, shared);
    }

    @Override
    public void setInodeFlags(Call call, InodeId inode, int flags) {
        inner.setInodeFlags(writer(call), inode, flags);
    }

    @Override
    public Entry makeNode(Call call, InodeId parent, Name name, int mode, int rdev) {
        return inner.makeNode(writer(call), parent, name, mode, rdev);
    }

    @Override
    public Entry makeDirectory(Call call, InodeId parent, Name name, int mode) {
        return inner.makeDirectory(writer(call), parent, name, mode);
    }

    @Override
    public Entry symlink(Call call, InodeId parent, Name name, byte[] target) {
        return inner.symlink(writer(call), parent, name, target);
    }

    @Override
    public void unlink(Call call, InodeId parent, Name name) {
        inner.unlink(writer(call), parent, name);
    }

    @Override
    public void removeDirectory(Call call, InodeId parent, Name name) {
        inner.removeDirectory(writer(call), parent, name);
    }

    @Override
    public void rename(
            Call call,
            InodeId oldParent,
            Name oldName,
            InodeId newParent,
            Name newName,
            int flags) {
        inner.rename(writer(call), oldParent, oldName, newParent, newName, flags);
    }

    @Override
    public Created create(Call call, InodeId parent, Name name, int mode, int flags) {
        return inner.create(writer(call), parent, name, mode, flags);
    }

    @Override
    public Created createUnnamed(Call call, InodeId parent, int mode, int flags) {
        return inner.createUnnamed(writer(call), parent, mode, flags);
    }

    @Override
    public void fallocate(
            Call call, InodeId inode, long handle, int mode, long offset, long length) {
        inner.fallocate(writer(call), inode, handle, mode, offset, length);
    }

    @Override
    public long copyFileRange(
            Call call,
            InodeId source,
            long sourceHandle,
            long sourceOffset,
            InodeId target,
            long targetHandle,
            long targetOffset,
            long length) {
        return inner.copyFileRange(
                writer(call),
                source,
                sourceHandle,
                sourceOffset,
                target,
                targetHandle,
                targetOffset,
                length);
    }
}
