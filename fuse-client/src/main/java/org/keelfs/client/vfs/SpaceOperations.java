package org.keelfs.client.vfs;

import org.keelfs.base.Clock;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileSystemStatistics;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.data.FileData;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.FileStates;
import org.keelfs.client.inode.InodeAccess;
import org.keelfs.client.inode.InodeFlags;
import org.keelfs.client.inode.InodeUse;
import org.keelfs.client.inode.OwnedFile;
import org.keelfs.client.inode.WriteBacks;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.client.meta.NamespaceClient;
import org.keelfs.client.quota.MountQuotas;
import org.keelfs.client.quota.Reservation;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.FileSize;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.wire.proto.MetadataProto.StatfsReply;

/**
 * Implements the calls that concern space and holes: statfs(2), fallocate(2), and lseek(2) with
 * SEEK_DATA or SEEK_HOLE.
 */
final class SpaceOperations {
    /**
     * How long the result of statfs(2) is cached. df and shells call it often, and it changes
     * slowly.
     */
    private static final long STATFS_VALID_NS = 1_000_000_000L;

    private static final int BLOCK_BYTES = 4096;

    private final FileData data;
    private final FileStates states;
    private final InodeAccess access;
    private final MountQuotas quotas;
    private final Clock clock;
    private final NamespaceClient namespace;
    private final KernelCache kernel;

    private final FileOperations files;
    private final WriteBacks writeBacks;
    private volatile long statfsAtNs;
    private volatile StatfsReply statfs = StatfsReply.getDefaultInstance();

    SpaceOperations(
            VfsParts parts,
            Clock clock,
            NamespaceClient namespace,
            KernelCache kernel,
            FileOperations files,
            WriteBacks writeBacks) {
        this.data = parts.data();
        this.states = parts.states();
        this.access = parts.access();
        this.quotas = parts.quotas();
        this.clock = clock;
        this.namespace = namespace;
        this.kernel = kernel;

        this.files = files;
        this.writeBacks = writeBacks;
    }

    FileSystemStatistics statfs(Call call) {
        if (statfsAtNs == 0 || System.nanoTime() - statfsAtNs > STATFS_VALID_NS) {
            call.beforeWait(WaitRank.SERVER);
            statfs = namespace.statfs();
            statfsAtNs = System.nanoTime();
        }
        StatfsReply s = statfs;
        return new FileSystemStatistics(
                s.getTotalBytes() / BLOCK_BYTES,
                s.getFreeBytes() / BLOCK_BYTES,
                s.getInodes(),
                s.getInodesFree(),
                Name.BYTES_MAX);
    }

    void fallocate(Call call, InodeId inode, long handle, int mode, long offset, long length) {
        call.beforeWait(WaitRank.OTHER_MOUNT);
        checkFallocate(mode, offset, length);
        boolean keepSize = (mode & OpenFlags.FALLOC_KEEP_SIZE) != 0;
        boolean zeroes = (mode & (OpenFlags.FALLOC_PUNCH_HOLE | OpenFlags.FALLOC_ZERO_RANGE)) != 0;
        try (InodeUse use = access.use(call, inode, LeaseMode.WRITE, false)) {
            InodeFlags.requireMayAllocate(use.attributes(call), mode);
            try (Reservation reservation = quotas.grow(call, use, keepSize ? 0 : offset + length);
                    FileState state = access.lock(call, inode)) {
                files.beforeWrite(call, state, handle);
                OwnedFile file = state.owned();
                long end = offset + length;
                long oldSize = file.size();
                long oldMtimeNs = file.mtimeNs();
                requireSpace(oldSize, zeroes, keepSize, offset, end);
                files.extendIfLarge(call, state, keepSize ? 0 : end, reservation);
                if (zeroes && offset < oldSize) {
                    data.punch(inode, offset, Math.min(end, oldSize));
                    data.tellAllocatedDelta(inode, file.sectors::add);
                }
                if (!keepSize && end > file.size() && file.trimBound() > file.size()) {
                    files.trimBeyond(inode, file);
                }
                files.checkStillOwned(state, file);
                file.onWrite(keepSize ? 0 : end, clock.wallNs(), call.mustKillSuidGid());
                // The kernel itself drops the pages that become zeros.
                state.inKernel.mtime.onCachedWrite(oldMtimeNs, file.mtimeNs());
                reservation.use();
            }
        }
        writeBacks.note(inode);
    }

    private void checkFallocate(int mode, long offset, long length) {
        int known =
                OpenFlags.FALLOC_KEEP_SIZE
                        | OpenFlags.FALLOC_PUNCH_HOLE
                        | OpenFlags.FALLOC_ZERO_RANGE;
        boolean punchAndZero =
                (mode & OpenFlags.FALLOC_PUNCH_HOLE) != 0
                        && (mode & OpenFlags.FALLOC_ZERO_RANGE) != 0;
        boolean punchGrows =
                (mode & OpenFlags.FALLOC_PUNCH_HOLE) != 0
                        && (mode & OpenFlags.FALLOC_KEEP_SIZE) == 0;
        if ((mode & ~known) != 0 || punchAndZero || punchGrows) {
            throw new FsException(Errno.EOPNOTSUPP);
        }
        if (offset < 0 || length <= 0) {
            throw new FsException(Errno.EINVAL);
        }
        if (offset > FileSize.MAX_BYTES - length) {
            throw new FsException(Errno.EFBIG);
        }
    }

    private void requireSpace(long size, boolean zeroes, boolean keepSize, long offset, long end) {
        if (!keepSize && end > size) {
            checkFree(end - size);
        } else if (!zeroes) {
            checkFree(end - offset);
        }
    }

    private void checkFree(long bytes) {
        StatfsReply space = namespace.statfs();
        // A restarted server knows of no space until enough nodes have reported.
        boolean unknown = space.getIncomplete() && space.getFreeBytes() == 0;
        if (!unknown && space.getFreeBytes() < bytes) {
            throw new FsException(Errno.ENOSPC);
        }
    }

    long seek(Call call, InodeId inode, long offset, int whence) {
        call.beforeWait(WaitRank.OTHER_MOUNT);
        if (whence != OpenFlags.SEEK_DATA && whence != OpenFlags.SEEK_HOLE) {
            throw new FsException(Errno.EINVAL);
        }
        FileState state = states.ifPresent(inode);
        if (state != null && state.mayHaveDirtyPages()) {
            kernel.invalidateData(inode, 0, 0); // Writes back dirty mapped pages first.
        }
        try (InodeUse use = access.use(call, inode, LeaseMode.READ, false)) {
            long size = use.attributes(call).size();
            if (offset < 0 || offset >= size) {
                throw new FsException(Errno.ENXIO);
            }
            boolean wantsData = whence == OpenFlags.SEEK_DATA;
            long found = data.seek(inode, offset, size, wantsData);
            if (found >= 0) {
                return Math.min(found, size);
            }
            if (wantsData) {
                throw new FsException(Errno.ENXIO);
            }
            return size;
        }
    }
}
