package org.keelfs.fuse.kernel;

import java.util.OptionalInt;
import org.keelfs.client.api.SystemCall;

/**
 * Corrects the size in the kernel's inode, which lseek(2) to the end of a file uses. The kernel
 * discards a reply to GETATTR that has crossed an invalidation or another reply, and then goes on
 * with the size that it had. No notification can lower that size. So the mount calls statx(2) on
 * the file itself, until the kernel has accepted a reply. From then on the kernel discards all
 * replies to older requests (attr_version in fs/fuse/inode.c). Stateless.
 */
final class KernelSize {
    /** Each further attempt needs another reply or invalidation to cross it. */
    private static final int ATTEMPTS_MAX = 16;

    // From linux/fcntl.h and linux/stat.h.
    private static final int AT_FDCWD = -100;
    private static final int AT_STATX_FORCE_SYNC = 0x2000;
    private static final int AT_STATX_DONT_SYNC = 0x4000;
    private static final int STATX_SIZE = 0x200;
    private static final int STATX_BYTES = 256;
    private static final int STX_SIZE_AT = 40;

    private KernelSize() {}

    /**
     * Corrects the size of the file that a thread is locking, through that thread's descriptor.
     * Does nothing if the thread cannot be inspected. Blocks until this mount has replied.
     */
    static void refreshLockedFile(int thread, NativeBuffer buffer) {
        OptionalInt descriptor = SystemCall.of(thread).lockedDescriptor();
        if (descriptor.isEmpty()) {
            return;
        }
        String path = "/proc/" + thread + "/fd/" + descriptor.getAsInt();
        for (int attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
            // The first call shows the size in the reply, even if the kernel has discarded it.
            long replied = size(path, AT_STATX_FORCE_SYNC, buffer);
            if (replied < 0 || replied == size(path, AT_STATX_DONT_SYNC, buffer)) {
                return;
            }
        }
    }

    /** Returns -1 after an error. */
    private static long size(String path, int flags, NativeBuffer buffer) {
        long address = buffer.address(0, STATX_BYTES);
        return Libc.CALLS.statx(AT_FDCWD, path, flags, STATX_SIZE, address) == 0
                ? buffer.bytes().getLong(STX_SIZE_AT)
                : -1;
    }
}
