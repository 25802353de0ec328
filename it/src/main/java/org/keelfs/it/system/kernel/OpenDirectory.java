package org.keelfs.it.system.kernel;

import org.jspecify.annotations.Nullable;
import org.keelfs.client.api.DirectoryDescriptor;
import org.keelfs.client.api.FileLock;
import org.keelfs.model.InodeId;

/** The descriptor of a directory. As in Linux, the daemon gets no request for its lock. */
public final class OpenDirectory implements DirectoryDescriptor, AutoCloseable {
    private final UserProcess process;
    private final KernelModel kernel;
    private final InodeId directory;
    final long handle;
    private FileLock.@Nullable Type flock = FileLock.Type.UNLOCK;

    OpenDirectory(UserProcess process, KernelModel kernel, InodeId directory, long handle) {
        this.process = process;
        this.kernel = kernel;
        this.directory = directory;
        this.handle = handle;
    }

    boolean isOf(int pid, InodeId inode) {
        return process.pid() == pid && directory.equals(inode);
    }

    /** flock(2). The caller makes sure that no process of this host has a conflicting lock. */
    public void lock(FileLock.Type type) {
        flock = type;
    }

    @Override
    public FileLock.@Nullable Type flock() {
        return flock;
    }

    @Override
    public void close() {
        flock = null;
        if (kernel.openDirectories.remove(this)) {
            process.tell(
                    directory,
                    "releasedir",
                    (files, call) -> files.releaseDirectory(call, directory, handle));
        }
    }
}
