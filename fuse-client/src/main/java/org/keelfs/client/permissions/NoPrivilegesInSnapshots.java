package org.keelfs.client.permissions;

import java.util.function.UnaryOperator;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.CachedAttributes;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.DirectorySink;
import org.keelfs.client.api.Entry;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.ForwardingFileSystem;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.api.Opened;
import org.keelfs.client.api.SystemCall;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.Modes;
import org.keelfs.namespace.Xattrs;

/**
 * Refuses to execute a privileged program or to open a device node below {@code .snapshots}, with
 * EACCES. Otherwise every user could use a setuid program or a device that root has removed or
 * restricted. The files still show their modes and capabilities, because backup tools need them.
 * Thread-safe.
 *
 * <p>The kernel opens a device without a request, but first asks for its attributes unless it has
 * cached them. So it may never cache them, and gets them only for root or in order to show them.
 *
 * <p>This layer sees the kernel's inode numbers. In a mount of a single snapshot they look like
 * those of live files, so such a mount always has the options nosuid and nodev.
 */
public final class NoPrivilegesInSnapshots extends ForwardingFileSystem {
    /** Without the group's execute bit, the setgid bit gives no privilege (inode(7)). */
    private static final int SETGID_PROGRAM = Modes.SETGID | Modes.GROUP_EXECUTE;

    public NoPrivilegesInSnapshots(FileSystem inner) {
        super(inner);
    }

    @Override
    public Opened open(Call call, InodeId inode, int flags) {
        if ((flags & OpenFlags.EXECUTE) != 0 && inode.isInSnapshot() && isPrivileged(call, inode)) {
            throw new FsException(Errno.EACCES, "a privileged program cannot run from a snapshot");
        }
        return inner.open(call, inode, flags);
    }

    @Override
    public CachedAttributes getAttributes(Call call, InodeId inode, boolean forSize) {
        CachedAttributes answer = inner.getAttributes(call, inode, forSize);
        if (!isOldDevice(answer.attributes())) {
            return answer;
        }
        FsException.require(
                call.caller().uid() == 0
                        || SystemCall.of(call.pid(), call::requireMayBlock).onlyLooks(),
                Errno.EACCES,
                "a device cannot be opened in a snapshot");
        return new CachedAttributes(answer.attributes(), 0);
    }

    @Override
    public Entry lookup(Call call, InodeId parent, Name name) {
        return uncachedIfDevice(inner.lookup(call, parent, name));
    }

    @Override
    public void readDirectory(
            Call call,
            InodeId inode,
            long handle,
            long position,
            boolean plus,
            DirectorySink sink) {
        inner.readDirectory(
                call,
                inode,
                handle,
                position,
                plus,
                inode.isInSnapshot()
                        ? sink.mapping(
                                UnaryOperator.identity(), NoPrivilegesInSnapshots::uncachedIfDevice)
                        : sink);
    }

    private static Entry uncachedIfDevice(Entry entry) {
        return isOldDevice(entry.attributes())
                ? new Entry(entry.attributes(), entry.entryValidNs(), 0)
                : entry;
    }

    private static boolean isOldDevice(Attributes file) {
        return file.inode().isInSnapshot() && isDevice(file);
    }

    static boolean isDevice(Attributes file) {
        return file.type() == FileType.BLOCK_DEVICE || file.type() == FileType.CHARACTER_DEVICE;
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
