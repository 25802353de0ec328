package org.keelfs.client.vfs;

import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;
import org.keelfs.client.data.FileData;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.Handles;
import org.keelfs.client.inode.Handles.FileHandle;
import org.keelfs.client.inode.InodeAccess;
import org.keelfs.client.inode.UnlinkGrace;
import org.keelfs.client.lease.Leases;
import org.keelfs.model.InodeId;

/** close(2) of files. */
final class CloseOperations {
    private final Leases leases;
    private final FileData data;

    private final InodeAccess access;
    private final Handles handles;
    private final UnlinkGrace kept;
    private final FreeSpace freeSpace;
    private final CloseWriteBack writeBack;

    CloseOperations(
            VfsParts parts,
            Handles handles,
            UnlinkGrace kept,
            FreeSpace freeSpace,
            CloseWriteBack writeBack) {
        this.writeBack = writeBack;
        this.leases = parts.leases();
        this.data = parts.data();

        this.access = parts.access();
        this.handles = handles;
        this.kept = kept;
        this.freeSpace = freeSpace;
    }

    /**
     * close(2): reports lost bytes, and a write-back that fails at the moment. Waits for write-back
     * only when space is short, or with the option sync_close. The errors stay for fsync(2): a
     * child process closes inherited descriptors at its end, and ignores the answer.
     */
    void flush(Call call, InodeId inode, long handle) {
        FileHandle open = handles.file(handle);
        if (open == null || !open.isWritable()) {
            return;
        }
        writeBack.onClose(call, inode);
        FsException failure = storeIfSpaceIsShort(call, inode);
        try (FileState state = access.lock(call, inode)) {
            Errno error = state.errors.after(open.errorsSeen);
            if (error != null) {
                throw state.lostWrite(error);
            }
        }
        if (failure != null) {
            throw failure;
        }
    }

    /** Returns why the bytes of the file cannot be stored at the moment, or null. */
    private @Nullable FsException storeIfSpaceIsShort(Call call, InodeId inode) {
        Errno failure = data.failure(inode);
        if (failure != null && failure != Errno.ENOSPC) {
            return new FsException(failure, inode + ": write-back fails, and is tried again");
        }
        if (!data.isDirty(inode) || !freeSpace.isShort(call)) {
            return null;
        }
        call.beforeWait(WaitRank.SERVER);
        try {
            data.flush(inode);
            return null;
        } catch (FsException e) {
            return e;
        }
    }

    void release(Call call, InodeId inode, long handle) {
        FileHandle open = handles.file(handle);
        if (open == null) {
            return;
        }
        FileState free = access.tryLock(inode);
        if (free == null) {
            call.beforeWait(WaitRank.FILE);
        }
        boolean unpin;
        // No program waits for this call. A failure would leave the file open for ever.
        try (FileState state = free != null ? free : access.lock(inode)) {
            if (state.handles.isPinned()) {
                call.beforeWait(WaitRank.SERVER);
            }
            var _ = handles.removeFile(handle);
            if (state.pages.mayExist()) {
                leases.onCachedHandleClosing(inode);
            }
            unpin = state.onRelease(open.isWritable(), open.cached);
        }
        if (unpin) {
            kept.unpinClosed(inode);
        }
    }
}
