package org.keelfs.client.permissions;

import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.ForwardingFileSystem;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.api.Opened;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.Modes;
import org.keelfs.namespace.Xattrs;

/**
 * Refuses to execute a privileged program below {@code .snapshots}, with EACCES. Otherwise every
 * user could run the old version of a setuid program that root has removed or updated. The file
 * still shows its mode and capabilities, because backup tools need them. Thread-safe.
 *
 * <p>This layer sees the kernel's inode numbers. In a mount of a single snapshot they look like
 * those of live files, so such a mount always has the option nosuid.
 */
public final class NoSetuidInSnapshots extends ForwardingFileSystem {
    /** Without the group's execute bit, the setgid bit gives no privilege (inode(7)). */
    private static final int SETGID_PROGRAM = Modes.SETGID | Modes.GROUP_EXECUTE;

    public NoSetuidInSnapshots(FileSystem inner) {
        super(inner);
    }

    @Override
    public Opened open(Call call, InodeId inode, int flags) {
        if ((flags & OpenFlags.EXECUTE) != 0 && inode.isInSnapshot() && isPrivileged(call, inode)) {
            throw new FsException(Errno.EACCES, "a privileged program cannot run from a snapshot");
        }
        return inner.open(call, inode, flags);
    }

    private boolean isPrivileged(Call call, InodeId inode) {
        int mode = inner.getAttributes(call, inode, false).attributes().mode();
        if ((mode & Modes.SETUID) != 0 || (mode & SETGID_PROGRAM) == SETGID_PROGRAM) {
            return true;
        }
        try {
            byte[] _ = inner.getXattr(call, inode, Xattrs.CAPABILITY);
            return true;
        } catch (FsException e) {
            if (e.errno() == Errno.ENODATA) {
                return false;
            }
            throw e;
        }
    }
}
