package org.keelfs.client.vfs;

import java.util.Map;
import java.util.function.UnaryOperator;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.Call;
import org.keelfs.client.cache.CachedInode;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.inode.UnlinkGrace;
import org.keelfs.client.kernel.KernelNames;
import org.keelfs.client.meta.MetadataSession;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.namespace.Acl;
import org.keelfs.namespace.Modes;
import org.keelfs.namespace.Permissions;

/**
 * Checks a caller's permissions against the modes and ACLs that this mount has cached or fetches
 * from the server. Its methods take the kernel's inode numbers. Thread-safe.
 */
public final class InodePermissions {
    private final VfsParts parts;
    private final MetadataSession session;
    private final UnaryOperator<InodeId> inodeOf;
    private final KernelNames kernelNames;

    private final UnlinkGrace kept;

    InodePermissions(
            VfsParts parts,
            MetadataSession session,
            UnaryOperator<InodeId> inodeOf,
            KernelNames kernelNames,
            UnlinkGrace kept) {
        this.parts = parts;
        this.session = session;
        this.inodeOf = inodeOf;
        this.kernelNames = kernelNames;

        this.kept = kept;
    }

    /**
     * Throws EACCES unless the caller has all permissions in the mask.
     *
     * @param mask as for access(2)
     */
    public void require(Call call, InodeId nodeid, int mask) {
        if (!allows(call, nodeid, mask)) {
            InodeId inode = inodeOf.apply(nodeid);
            boolean isRoot = inode.value() == session.volume().getRoot();
            throw new FsException(
                    Errno.EACCES,
                    "permission denied: " + (isRoot ? "/" : parts.cache().path(inode)));
        }
    }

    /** Returns whether the caller has all permissions in the mask. */
    public boolean allows(Call call, InodeId nodeid, int mask) {
        InodeId inode = inodeOf.apply(nodeid);
        return Permissions.allows(
                attributes(call, inode),
                () -> parts.reader().xattrs(call, inode).get(Acl.ACCESS),
                call.caller(),
                mask);
    }

    public boolean isOwner(Call call, InodeId nodeid) {
        return attributes(call, inodeOf.apply(nodeid)).uid() == call.caller().uid();
    }

    private Attributes attributes(Call call, InodeId inode) {

        try {
            return parts.reader().permissions(call, inode);
        } catch (FsException e) {
            if (e.errno() == Errno.ESTALE) {
                kept.onMissed();
            }
            throw e;
        }
    }

    /**
     * Called after this mount has changed a mode or an ACL. Invalidates the kernel's cached entries
     * of a directory if it may no longer keep them. Never blocks.
     */
    public void onChanged(InodeId nodeid) {
        InodeId inode = inodeOf.apply(nodeid);
        if (!mayKeepNames(session.privileges(), parts.cache(), inode)) {
            kernelNames.takeBack(inode);
        }
    }

    /**
     * Returns whether the kernel may use cached entries of a directory without a lookup. On an
     * unprivileged host the kernel still lets root pass, so it may cache only the entries of
     * directories that everybody may search. On a user's mount the kernel checks no permissions, so
     * it may cache no entries.
     */
    static boolean mayKeepNames(
            SessionPrivileges privileges, MetadataCache cache, InodeId directory) {
        if (privileges.isLoggedInUser() || !privileges.isUnprivileged()) {
            return !privileges.isLoggedInUser();
        }
        CachedInode known = cache.inode(directory);
        Map<Name, byte[]> xattrs = known == null ? null : known.xattrs();
        if (known == null || xattrs == null || (known.attributes().mode() & 0111) != 0111) {
            return false;
        }
        byte[] value = xattrs.get(Acl.ACCESS);
        Acl acl = value == null ? null : Acl.decode(value);
        return acl == null || acl.allowsEverybody(Modes.EXECUTE);
    }
}
