package org.keelfs.client.api;

/**
 * Flags of open(2) as Linux numbers them (asm-generic/fcntl.h), and those of fallocate(2) and
 * rename(2).
 */
public final class OpenFlags {
    public static final int ACCESS_MASK = 3;
    public static final int READ_ONLY = 0;
    public static final int WRITE_ONLY = 1;
    public static final int READ_WRITE = 2;

    /** __FMODE_EXEC of linux/fs.h: execve(2) opens the file. */
    public static final int EXECUTE = 0x20;

    public static final int EXCLUSIVE = 0x80;
    public static final int TRUNCATE = 0x200;
    public static final int APPEND = 0x400;
    public static final int NON_BLOCKING = 0x800;
    public static final int DATA_SYNC = 0x1000;
    public static final int DIRECT = 0x4000;
    public static final int NO_ATIME = 0x40000;
    public static final int SYNC = 0x101000;

    /** No flag of Linux: Keelfs opens the file for itself, so no kernel will close the handle. */
    public static final int INTERNAL = 1 << 28;

    public static final int FALLOC_KEEP_SIZE = 1;
    public static final int FALLOC_PUNCH_HOLE = 2;
    public static final int FALLOC_ZERO_RANGE = 16;

    public static final int SEEK_DATA = 3;
    public static final int SEEK_HOLE = 4;

    private OpenFlags() {}

    public static boolean writes(int flags) {
        return (flags & ACCESS_MASK) != READ_ONLY;
    }
}
