package org.keelfs.fuse.kernel;

import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.DirectorySink;
import org.keelfs.client.api.FileSystem;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;

/**
 * Lets the kernel find {@code .snapshots}, which listings of the root normally omit.
 *
 * <p>To reconnect the file handle of a directory to the root, the kernel lists each parent to find
 * the child's name (get_name in fs/exportfs/expfs.c). Without this entry, NFS clients would get
 * ESTALE for all directories in snapshots once the kernel has dropped its dentries.
 */
final class HiddenName {
    /**
     * Open flags that identify the kernel, which opens the parent without any flag. Applications
     * pass O_DIRECTORY or, on 64-bit systems, O_LARGEFILE.
     */
    private static final int KERNEL_FLAGS = 0;

    /** The cookie of ".", which follows. */
    private static final long COOKIE = 1;

    private HiddenName() {}

    /** Begins a listing of the root with {@code .snapshots}, if the kernel reads it for itself. */
    static void listForKernel(FileSystem fs, Call call, int openFlags, DirectorySink sink) {
        if (openFlags != KERNEL_FLAGS) {
            return;
        }
        try {
            InodeId found = fs.lookup(call, InodeId.ROOT, Name.SNAPSHOTS).attributes().inode();
            fs.forget(found, 1);
            boolean _ = sink.add(Name.SNAPSHOTS, found, FileType.DIRECTORY, COOKIE, null);
        } catch (FsException e) {
            if (e.errno() != Errno.ENOENT) {
                throw e;
            }
        }
    }
}
