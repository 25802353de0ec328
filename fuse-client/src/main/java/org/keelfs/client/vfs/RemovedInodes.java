package org.keelfs.client.vfs;

import org.jspecify.annotations.Nullable;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.model.Attributes;

/**
 * Applies attribute changes to removed inodes that are still in use, such as a working directory or
 * an open pipe. The kernel does not report their use, so the server has already forgotten them, and
 * their attributes exist only in this mount. The kernel has checked the caller's permissions.
 */
final class RemovedInodes {
    private static final int SETUID_SETGID = 06000;

    private RemovedInodes() {}

    /** The attributes after the change. */
    static Attributes changed(Attributes last, AttributeChange change, long nowNs) {
        Integer mode = change.mode();
        Integer uid = change.uid();
        Integer gid = change.gid();
        boolean owned = uid != null || gid != null;
        boolean kills = change.killSuidGid() || (owned && !last.isDirectory());
        int left = kills ? last.mode() & ~SETUID_SETGID : last.mode();
        return last.withPrivileges(
                        mode == null ? left : mode & 07777,
                        uid == null ? last.uid() : uid,
                        gid == null ? last.gid() : gid)
                .withTimes(
                        time(change.atimeNs(), last.atimeNs(), nowNs),
                        time(change.mtimeNs(), last.mtimeNs(), nowNs),
                        nowNs);
    }

    private static long time(@Nullable Long wanted, long last, long nowNs) {
        if (wanted == null) {
            return last;
        }
        return wanted == AttributeChange.NOW ? nowNs : wanted;
    }
}
