package org.keelfs.client.cache;

import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.Attributes;
import org.keelfs.model.Name;

/**
 * An inode as cached under a lease. Immutable: newer values replace it.
 *
 * @param attributes as the server has them
 * @param xattrs all extended attributes, or null when unknown
 * @param symlinkTarget of a symlink; null when unknown, and for other inodes
 */
public record CachedInode(
        Attributes attributes,
        @Nullable Map<Name, byte[]> xattrs,
        byte @Nullable [] symlinkTarget) {
    private static final Name ACCESS_ACL = Name.of("system.posix_acl_access");

    /** The heap overhead of the objects that wrap one xattr or symlink target. */
    private static final int OVERHEAD_BYTES = 200;

    /** Returns the heap usage of the xattrs and the symlink target, in bytes. */
    int extraBytes() {
        int bytes = symlinkTarget == null ? 0 : OVERHEAD_BYTES + symlinkTarget.length;
        if (xattrs != null) {
            for (var xattr : xattrs.entrySet()) {
                bytes += OVERHEAD_BYTES + xattr.getKey().length() + xattr.getValue().length;
            }
        }
        return bytes;
    }

    /**
     * Returns a copy that takes the xattrs and the symlink target from an older value wherever this
     * one lacks them.
     */
    CachedInode completedBy(CachedInode old) {
        return new CachedInode(
                attributes,
                xattrs == null ? old.xattrs : xattrs,
                symlinkTarget == null ? old.symlinkTarget : symlinkTarget);
    }

    /**
     * Returns a copy with the given attributes, unless they are older. If the mode has changed, a
     * cached access ACL is dropped, because chmod(2) sets its mask.
     */
    CachedInode with(Attributes newer) {
        if (newer.version() < attributes.version()) {
            return this;
        }
        boolean listChanged =
                xattrs != null
                        && newer.mode() != attributes.mode()
                        && xattrs.containsKey(ACCESS_ACL);
        return new CachedInode(newer, listChanged ? null : xattrs, symlinkTarget);
    }
}
