package org.keelfs.client.inode;

import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.model.Attributes;

/**
 * Refuses data operations on immutable and append-only files, also for root. The kernel cannot do
 * this, because it does not know the flags of a FUSE inode. Commands refuse changes of names and
 * attributes.
 */
public final class InodeFlags {
    /** FS_IMMUTABLE_FL of FS_IOC_SETFLAGS. */
    private static final int IMMUTABLE = 0x10;

    /** FS_APPEND_FL of FS_IOC_SETFLAGS. */
    private static final int APPEND_ONLY = 0x20;

    /** FS_NOATIME_FL of FS_IOC_SETFLAGS. */
    private static final int NO_ATIME = 0x80;

    /** The other hosts of a shared block device would not see a write in this mount's buffer. */
    private static final int UNWRITABLE = IMMUTABLE | Attributes.SHARED_DEVICE;

    private InodeFlags() {}

    /** may_open of fs/namei.c. */
    public static void requireMayOpen(Attributes attributes, int flags) {
        boolean truncates = (flags & OpenFlags.TRUNCATE) != 0;
        boolean writes = OpenFlags.writes(flags) || truncates;
        boolean overwrites = truncates || (flags & OpenFlags.APPEND) == 0;
        boolean refused =
                has(attributes, UNWRITABLE) || (has(attributes, APPEND_ONLY) && overwrites);
        if (writes && refused) {
            throw new FsException(Errno.EPERM);
        }
    }

    /** An immutable file also refuses writes through older handles, as on ext4. */
    public static void requireMayWrite(Attributes attributes) {
        if (has(attributes, UNWRITABLE)) {
            throw new FsException(Errno.EPERM);
        }
    }

    /** vfs_fallocate of fs/open.c: an append-only file may only get more room. */
    public static void requireMayAllocate(Attributes attributes, int mode) {
        boolean more = (mode & ~OpenFlags.FALLOC_KEEP_SIZE) != 0;
        if (has(attributes, UNWRITABLE) || (has(attributes, APPEND_ONLY) && more)) {
            throw new FsException(Errno.EPERM);
        }
    }

    static boolean keepsNoAccessTime(Attributes attributes) {
        return has(attributes, NO_ATIME);
    }

    private static boolean has(Attributes attributes, int flag) {
        return (attributes.flags() & flag) != 0;
    }
}
