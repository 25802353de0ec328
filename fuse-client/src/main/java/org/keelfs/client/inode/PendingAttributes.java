package org.keelfs.client.inode;

import org.jspecify.annotations.Nullable;
import org.keelfs.namespace.SectorCount;

/**
 * Pending changes to an inode's attributes, which the metadata server has not yet received.
 *
 * @param size new size in bytes, or 0 if unchanged
 * @param mtimeNs new modification time since 1970, or 0 if unchanged
 * @param atimeNs new access time since 1970, or 0 if unchanged
 * @param count the sectors that hold data, or null if they are not reported
 * @param killSuidGid whether a write cleared setuid and setgid
 */
public record PendingAttributes(
        long size, long mtimeNs, long atimeNs, @Nullable SectorCount count, boolean killSuidGid) {
    public static final PendingAttributes NOTHING = new PendingAttributes(0, 0, 0, null, false);

    /** Returns whether applications have modified the file rather than only read it. */
    boolean isChange() {
        return size != 0 || mtimeNs != 0 || killSuidGid;
    }

    PendingAttributes withAccess(long accessNs) {
        return new PendingAttributes(size, mtimeNs, accessNs, count, killSuidGid);
    }

    PendingAttributes withSizeAtMost(long sizeMax) {
        return new PendingAttributes(Math.min(size, sizeMax), mtimeNs, atimeNs, count, killSuidGid);
    }

    PendingAttributes withCount(SectorCount sectors) {
        return new PendingAttributes(size, mtimeNs, atimeNs, sectors, killSuidGid);
    }

    PendingAttributes withoutKill() {
        return new PendingAttributes(size, mtimeNs, atimeNs, count, false);
    }
}
