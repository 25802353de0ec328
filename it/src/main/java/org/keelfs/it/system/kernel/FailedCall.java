package org.keelfs.it.system.kernel;

import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.InodeId;

/** A system call has returned an error. */
public final class FailedCall extends FsException {
    private static final long serialVersionUID = 1L;

    private final transient InodeId inode;
    private final String request;

    FailedCall(Errno errno, String request, InodeId inode, String reason) {
        super(errno, request + " " + inode + ": " + reason);
        this.request = request;
        this.inode = inode;
    }

    /** The name of the FUSE request, such as "fsync". */
    public String request() {
        return request;
    }

    public InodeId inode() {
        return inode;
    }
}
