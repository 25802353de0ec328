package org.keelfs.client.mount;

import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.CachedAttributes;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.ForwardingFileSystem;
import org.keelfs.model.InodeId;

/**
 * Completes the mount option {@code sync}. The kernel makes each write synchronous, and the mount
 * queues no metadata commands, which leaves the other calls that change a file's size or contents.
 * Each moves to a thread that may wait first, because it must not be repeated. Stateless.
 */
final class SynchronousFileSystem extends ForwardingFileSystem {
    SynchronousFileSystem(FileSystem inner) {
        super(inner);
    }

    @Override
    public CachedAttributes setAttributes(Call call, InodeId inode, AttributeChange change) {
        if (change.size() == null) {
            return inner.setAttributes(call, inode, change);
        }
        call.requireMayBlock();
        CachedAttributes changed = inner.setAttributes(call, inode, change);
        inner.fsync(call, inode, change.handle(), false);
        return changed;
    }

    @Override
    public void fallocate(
            Call call, InodeId inode, long handle, int mode, long offset, long length) {
        call.requireMayBlock();
        inner.fallocate(call, inode, handle, mode, offset, length);
        inner.fsync(call, inode, handle, false);
    }

    @Override
    public long copyFileRange(
            Call call,
            InodeId source,
            long sourceHandle,
            long sourceOffset,
            InodeId target,
            long targetHandle,
            long targetOffset,
            long length) {
        call.requireMayBlock();
        long copied =
                inner.copyFileRange(
                        call,
                        source,
                        sourceHandle,
                        sourceOffset,
                        target,
                        targetHandle,
                        targetOffset,
                        length);
        inner.fsync(call, target, targetHandle, false);
        return copied;
    }
}
