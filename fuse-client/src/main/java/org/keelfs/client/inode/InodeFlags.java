package org.keelfs.client.inode;

import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.model.Attributes;

/**
 * Enforces the immutable and append-only flags for data operations, even against root. The kernel
 * cannot do this, because it does not know the flags of a FUSE inode. Changes to directory entries
 * and attributes are refused by the metadata commands instead.
 */
public final class InodeFlags {
    /** FS_IMMUTABLE_FL of FS_IOC_SETFLAGS. */
    private static final int IMMUTABLE = 0x10;

    /** FS_APPEND_FL of FS_IOC_SETFLAGS. */
    private static final int APPEND_ONLY = 0x20;

    /** FS_NOATIME_FL of FS_IOC_SETFLAGS. */
    private static final int NO_ATIME = 0x80;

    /**
     * Flags that forbid writes. A shared block device is included because its other hosts would not
     * see a write that is in this mount's buffer.
     */
    private static final int UNWRITABLE = IMMUTABLE | Attributes.SHARED_DEVICE;

    private InodeFlags() {}

    /** Checks the flags of an open as may_open in Linux's fs/namei.c does. */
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

    /**
     * Checks an fallocate as vfs_fallocate in Linux's fs/open.c does: an append-only file permits
     * only the allocation of space.
     */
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
