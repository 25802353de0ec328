package org.keelfs.client.kernel;

import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.api.SystemCall;

/**
 * Recovers RWF_APPEND and RWF_NOAPPEND of pwritev2(2) for one handle. FUSE passes only the flags of
 * the descriptor, so these have to be read from /proc. That costs more than a small write, and is
 * therefore done only where a flag could change the result. Thread-safe.
 */
public final class AppendFlags {
    // From linux/fs.h.
    private static final long RWF_APPEND = 0x10;
    private static final long RWF_NOAPPEND = 0x20;

    private volatile boolean usesAppendFlag;

    /** Whether the mount has held the lease since it last inspected a write without O_APPEND. */
    private volatile BooleanSupplier isInspected = () -> false;

    /**
     * Returns the open flags of a write, with O_APPEND set as the application requested it. The
     * caller must not be using a lease.
     *
     * @param isAtEnd whether the write's offset is known to be the size of the file, or the size
     *     that the kernel assumes
     * @param kernelHasSize whether the kernel's size is current, so that it appends correctly
     */
    public int correct(Call call, int flags, boolean isAtEnd, boolean kernelHasSize) {
        boolean appends = (flags & OpenFlags.APPEND) != 0;
        boolean isPlain =
                appends
                        ? isAtEnd
                        : kernelHasSize || (!usesAppendFlag && isInspected.getAsBoolean());
        // The submitter of asynchronous direct I/O does not wait in the call.
        if (isPlain || call.pid() == 0 || (flags & OpenFlags.DIRECT) != 0) {
            return flags;
        }
        call.requireMayBlock();
        long asked = SystemCall.of(call.pid()).writeFlags();
        if ((asked & RWF_APPEND) != 0) {
            usesAppendFlag = true;
            return flags | OpenFlags.APPEND;
        }
        return (asked & RWF_NOAPPEND) != 0 ? flags & ~OpenFlags.APPEND : flags;
    }

    /**
     * A write with these corrected flags has succeeded.
     *
     * @param watchLease returns a test of whether the mount has held the file's lease since
     */
    public void onWritten(int flags, Supplier<BooleanSupplier> watchLease) {
        if ((flags & OpenFlags.APPEND) == 0 && !isInspected.getAsBoolean()) {
            isInspected = watchLease.get();
        }
    }
}
