package org.keelfs.client.api;

import java.lang.management.ManagementFactory;

/**
 * Flags of open(2) as Linux numbers them on this architecture, and those of fallocate(2) and
 * rename(2).
 */
public final class OpenFlags {
    /** The other supported architecture is arm64. */
    static final boolean IS_X86 =
            ManagementFactory.getOperatingSystemMXBean().getArch().equals("amd64");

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
    public static final int DIRECT = IS_X86 ? 0x4000 : 0x10000;
    public static final int NO_FOLLOW = IS_X86 ? 0x20000 : 0x8000;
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
