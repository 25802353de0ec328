package org.keelfs.fuse.kernel;

/**
 * Marks a server of a local block device with PR_SET_IO_FLUSHER(2const). Without that, memory
 * reclaim in the server can wait for the very writes that it has to serve. Stateless.
 */
public final class IoFlusher {
    private static final int PR_SET_IO_FLUSHER = 57;

    private IoFlusher() {}

    /**
     * Marks the current platform thread, and thereby all threads of the processes that it starts.
     *
     * @return false before Linux 5.6, or without CAP_SYS_RESOURCE
     */
    public static boolean markThisThread() {
        return Libc.CALLS.prctl(PR_SET_IO_FLUSHER, 1, 0, 0, 0) == 0;
    }
}
