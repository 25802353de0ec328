package org.keelfs.client.vfs;

import java.util.function.BooleanSupplier;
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
import org.keelfs.client.inode.WriteBacks;
import org.keelfs.client.lease.Leases;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.model.InodeId;

/**
 * Implements close(2) for files: the flush that reports write-back errors, and the release of the
 * handle.
 */
final class CloseOperations {
    private final Leases leases;
    private final FileData data;
    private final InodeAccess access;
    private final Handles handles;
    private final UnlinkGrace kept;
    private final FreeSpace freeSpace;
    private final ClosedFiles closed;
    private final WriteBacks writeBacks;
    private final NamespaceWriter writer;
    private final BooleanSupplier waits;

    /**
     * @param waits {@link VfsOptions#syncClose}
     */
    CloseOperations(
            VfsParts parts,
            Handles handles,
            UnlinkGrace kept,
            FreeSpace freeSpace,
            WriteBacks writeBacks,
            BooleanSupplier waits) {
        this.closed = parts.closed();
        this.writeBacks = writeBacks;
        this.writer = parts.writer();
        this.waits = waits;
        this.leases = parts.leases();
        this.data = parts.data();
        this.access = parts.access();
        this.handles = handles;
        this.kept = kept;
        this.freeSpace = freeSpace;
    }

    /**
     * Handles close(2) by reporting lost writes and a write-back that is currently failing. Waits
     * for write-back only if space is short or the mount stores at close(2). The errors remain for
     * fsync(2) to report, because a child process closes its inherited descriptors when it exits
     * and ignores the result.
     */
    void flush(Call call, InodeId inode, long handle) {
        FileHandle open = handles.file(handle);
        if (open == null || !open.isWritable()) {
            return;
        }
        if (waits.getAsBoolean()) {
            call.beforeWait(WaitRank.SERVER);
            data.flush(inode);
            try (FileState state = access.lock(call, inode)) {
                writeBacks.sendLocked(state);
            }
            writer.sync();
        }
        FsException failure = storeIfSpaceIsShort(call, inode);

        try (FileState state = access.lock(call, inode)) {
            Errno error = state.errors.after(open.errorsBeforeClose());
            closed.onClose(open.job, state, error != null || failure != null);
            if (error != null) {
                throw state.lostWrite(error);
            }
        }
        if (failure != null) {
            throw failure;
        }
    }

    /**
     * Whether a mapped page must be stored before the reply to its write-back. A mapping outlives
     * its descriptor, and munmap(2) writes its pages back without another close(2).
     */
    boolean storesPages() {
        return waits.getAsBoolean();
    }

    /**
     * Writes back the file's dirty data if space is short. Returns the reason why the data cannot
     * currently be stored, or null.
     */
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
        // No application waits for this call, and a failure would leave the file open forever.
        try (FileState state = free != null ? free : access.lock(inode)) {
            if (state.handles.isPinned()) {
                call.beforeWait(WaitRank.SERVER);
            }
            var _ = handles.removeFile(handle);
            if (state.pages.mayExist()) {
                leases.onCachedHandleClosing(inode);
            }
            unpin = state.onRelease(open);
        }
        if (unpin) {
            kept.unpinClosed(inode);
        }
    }
}
