package org.keelfs.client.vfs;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Clock;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.AttributeChange;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Job;
import org.keelfs.client.cache.CachedInode;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.data.FileData;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.FileStates;
import org.keelfs.client.inode.InodeAccess;
import org.keelfs.client.inode.InodeReader;
import org.keelfs.client.inode.InodeUse;
import org.keelfs.client.inode.OwnedFile;
import org.keelfs.client.inode.PendingAttributes;
import org.keelfs.client.inode.WriteBacks;
import org.keelfs.client.kernel.KernelAttributes;
import org.keelfs.client.kernel.TruncateBarrier;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.client.lease.Leases;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.client.pack.TruncatedChunks;
import org.keelfs.client.quota.MountQuotas;
import org.keelfs.client.quota.Reservation;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileSize;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.CommandOutcome;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.SetAttributesCommand;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Implements getattr and setattr. Modes, owners and timestamps are changed by metadata commands. A
 * change of size also needs the WRITE lease, because it must be coordinated with dirty data, the
 * kernel's page cache and the data on the storage nodes.
 */
final class AttributeOperations {
    private static final Logger LOG = LoggerFactory.getLogger(AttributeOperations.class);

    /** Unit of allocated space, bytes. */
    private static final int SECTOR = 4096;

    /**
     * Largest file, in chunks, whose allocated sectors a truncation counts. Each chunk costs a
     * round trip to the nodes.
     */
    private static final int COUNTED_CHUNKS_MAX = 64;

    private final FileWriters writers;
    private final NamespaceWriter writer;
    private final MetadataCache cache;
    private final FileData data;
    private final FileStates states;
    private final InodeAccess access;
    private final MountQuotas quotas;
    private final Clock clock;
    private final Leases leases;
    private final InodeReader reader;
    private final WriteBacks writeBacks;
    private final LockOperations locks;
    private final FreeSpace freeSpace;
    private final KernelCache kernel;
    private final TruncatedChunks truncated;
    private final int chunkBytes;
    final TruncateBarrier truncationCount;

    AttributeOperations(
            VfsParts parts,
            Clock clock,
            WriteBacks writeBacks,
            LockOperations locks,
            FreeSpace freeSpace,
            KernelCache kernel,
            TruncatedChunks truncated,
            int chunkBytes) {
        this.truncated = truncated;
        this.freeSpace = freeSpace;
        this.locks = locks;
        this.kernel = kernel;

        this.writers = parts.writers();
        this.writer = parts.writer();
        this.cache = parts.cache();
        this.data = parts.data();
        this.states = parts.states();
        this.access = parts.access();
        this.quotas = parts.quotas();
        this.clock = clock;
        this.leases = parts.leases();
        this.reader = parts.reader();
        this.writeBacks = writeBacks;
        this.chunkBytes = chunkBytes;
        this.truncationCount = new TruncateBarrier(leases.deadlines());
    }

    /** Returns the attributes for the reply to GETATTR. See {@link KernelAttributes#forReply}. */
    Attributes get(Call call, InodeId inode, boolean forSize) {
        if (!(states.ifPresent(inode) instanceof FileState state) || !state.handles.isOpen()) {
            return get(call, inode);
        }
        // A DIRECT lease covers the size and the permissions, which is all that the kernel uses.
        return state.inKernel.forReply(
                call,
                kernel,
                inode,
                forSize,
                () ->
                        forSize && reader.shared().cached(inode) instanceof CachedInode known
                                ? known.attributes()
                                : get(call, inode),
                () ->
                        leases.watch(
                                inode,
                                leases.holds(inode, LeaseMode.DIRECT)
                                        ? LeaseMode.DIRECT
                                        : LeaseMode.READ));
    }

    private Attributes get(Call call, InodeId inode) {
        Attributes now = reader.attributes(call, inode);
        return truncationCount.await(call, inode) ? reader.attributes(call, inode) : now;
    }

    Attributes set(Call call, InodeId inode, AttributeChange change) {
        try {
            // New times are set again, because the inherited time of a write would replace them.
            boolean isDone =
                    (change.size() != null || change.mtimeNs() == null)
                            && ResentChanges.hasTakenEffect();
            return isDone ? reader.attributes(call, inode) : change(call, inode, change);
        } finally {
            boolean changesPermissions =
                    change.mode() != null || change.uid() != null || change.gid() != null;
            if (changesPermissions && states.ifPresent(inode) instanceof FileState state) {
                state.inKernel.onOutdated();
            }
        }
    }

    private Attributes change(Call call, InodeId inode, AttributeChange change) {
        if (change.isEmpty()) {
            return setNothing(call, inode);
        }
        Long size = change.size();
        if (size == null) {
            try (Reservation reservation = quotas.chown(call, inode, change.uid(), change.gid())) {
                Attributes changed = setOrRemoved(call, inode, change, reservation.needsServer());
                reservation.use();
                return changed;
            }
        }
        if (size < 0 || size > FileSize.MAX_BYTES) {
            throw new FsException(size < 0 ? Errno.EINVAL : Errno.EFBIG);
        }
        try (InodeUse use = access.tryUse(inode, LeaseMode.WRITE)) {
            if (use != null && kernelKnowsSize(inode)) {
                return setSize(call, use, size, change);
            }
        }
        return truncationCount.run(
                call,
                inode,
                () -> {
                    announceTruncation(inode);
                    try (InodeUse use =
                            access.use(call, inode, LeaseMode.WRITE, () -> holdsUpRecall(inode))) {
                        return setSize(call, use, size, change);
                    }
                });
    }

    /**
     * Returns whether this truncation could block a lease recall. The kernel does not write back
     * mapped pages during a truncation (fuse_set_nowrite in fs/fuse/dir.c), and a recall waits for
     * those pages. An application may map the file while the truncation is waiting for the lease.
     */
    private boolean holdsUpRecall(InodeId inode) {
        FileState state = states.ifPresent(inode);
        return state != null && state.pages.mayExist();
    }

    /**
     * Makes short READs wait for this truncation, even if they get the lease first. Another mount
     * may have shortened the file, and the kernel keeps its old size until this truncation
     * completes. Waiting is safe for a file that is open for writing, because both calls then need
     * the same WRITE lease, and both are served during its recall.
     */
    private void announceTruncation(InodeId inode) {
        if (states.ifPresent(inode) instanceof FileState state
                && state.handles.isOpenForWriting()) {
            state.pages.onTruncation(kernel.watchReply());
        }
    }

    private boolean kernelKnowsSize(InodeId inode) {
        FileState state = states.ifPresent(inode);
        OwnedFile file = state == null ? null : state.ownedOrNull();
        return file != null && (file.isMadeHere || file.wasTruncated);
    }

    Attributes setSize(Call call, InodeUse use, long size, AttributeChange change) {
        Attributes known = use.attributes(call);
        try (Reservation reservation = quotas.grow(call, use, size);
                FileState state = access.lock(call, use.inode())) {
            locks.check(change.handle());
            writers.beforeWrite(call, state);
            OwnedFile file = state.owned();
            int errorsBefore = state.errors.count();
            Attributes resized;
            boolean mayDecide =
                    known.flags() == 0
                            && change.isLikeWrite()
                            && !reservation.needsServer()
                            && !call.job().equals(Job.GATEWAY);
            if (mayDecide && grow(state, size, change)) {
                resized = reader.overlay(known);
            } else {
                call.beforeWait(WaitRank.SERVER);
                boolean cutsChunk = size < file.size() && size % chunkBytes != 0;
                resize(state, size);
                resized = apply(call, state, change, reservation.needsServer());
                if (cutsChunk) {
                    dropPackedRest(call, state.inode, size / chunkBytes);
                }
            }
            file.wasTruncated = true;
            state.errors.onResized(errorsBefore);
            reservation.use();
            return resized;
        }
    }

    /** A failure does not fail the call, because the server has already truncated the file. */
    private void dropPackedRest(Call call, InodeId inode, long index) {
        try {
            truncated.dropRest(call, inode, index, () -> data.flush(inode));
        } catch (FsException e) {
            LOG.warn(
                    "{}: its pack keeps the truncated data until the next `keelfs pack run`: {}",
                    inode,
                    e.getMessage());
        }
    }

    /**
     * Extends a file locally, like a write beyond its end. Returns false if the new size requires
     * work by the server or the nodes.
     */
    private boolean grow(FileState state, long size, AttributeChange change) {
        OwnedFile file = state.owned();
        if (size < file.size() || file.trimBound() > file.size()) {
            return false;
        }
        file.completeWrite(size, 0, clock.wallNs(), change.killSuidGid());
        writeBacks.note(state.inode);
        return true;
    }

    /**
     * Handles an empty change, which is how chown(2) without an owner and a group arrives. On a
     * local disk that call clears a file's setuid and setgid bits. The kernel also sends an empty
     * change before a WRITE by a user who may not keep these bits; in that case the WRITE itself
     * clears them.
     */
    private Attributes setNothing(Call call, InodeId inode) {
        Attributes now = reader.attributes(call, inode);
        boolean mayChange = call.caller().isOwnerOrCapable(now);
        return now.isDirectory() || !mayChange
                ? now
                : setOrRemoved(call, inode, AttributeChange.KILL_SUIDGID, false);
    }

    private Attributes setOrRemoved(
            Call call, InodeId inode, AttributeChange change, boolean needsServer) {
        try {
            return setKeepingSize(call, inode, change, needsServer);
        } catch (FsException e) {
            boolean gone = e.errno() == Errno.ENOENT || e.errno() == Errno.ESTALE;
            Attributes removed = gone ? cache.removed(inode) : null;
            if (removed == null) {
                throw e;
            }
            Attributes changed = RemovedInodes.changed(removed, change, clock.wallNs());
            cache.sawRemoved(changed);
            return changed;
        }
    }

    /**
     * Changes attributes other than the size. Without the WRITE lease the command may wait for
     * other mounts, so the file's lock is released first.
     *
     * @param needsServer see {@link Reservation#needsServer}
     */
    private Attributes setKeepingSize(
            Call call, InodeId inode, AttributeChange change, boolean needsServer) {
        boolean isChown = change.uid() != null || change.gid() != null;
        try (FileState state = lockBehindAccessTime(call, inode, change)) {
            Attributes changed = needsServer ? null : tryApply(call, state, change);
            if (changed != null) {
                return changed;
            }
            call.beforeWait(WaitRank.SERVER);
            state.awaitSent();
            if (state.ownedOrNull() != null) {
                return submitOwned(call, state, change, isChown);
            }
            if (change.atimeNs() != null) {
                state.dropAccess(); // Or an earlier read's atime could overtake the command.
            }
        }
        IssuedCommand set = command(call, inode, change).checkingQuota(isChown);
        try (NamespaceWriter.PendingChange _ = writer.change(List.of(inode))) {
            return reader.overlay(writer.submitOne(call.job(), set).inodeOrThrow());
        }
    }

    /**
     * Locks the file's state. If the change sets the access time, first waits for an access time in
     * flight from an earlier read, which must reach the server first.
     */
    private FileState lockBehindAccessTime(Call call, InodeId inode, AttributeChange change) {
        while (true) {
            FileState state = access.lock(call, inode);
            var earlier = change.atimeNs() == null ? null : writeBacks.accessUnderWay(state);
            if (earlier == null) {
                return state;
            }
            state.close();
            call.beforeWait(WaitRank.OTHER_MOUNT);
            leases.deadlines().awaitEnd(earlier, "an access time");
        }
    }

    /** Prepares the nodes and the server for a new size. */
    private void resize(FileState state, long size) {
        OwnedFile file = state.owned();
        if (size > file.size() && file.trimBound() > file.size()) {
            data.trim(state.inode, file.size(), file.trimBound());
            file.trimmed();
        }
        writeBacks.sendBeforeResize(state, size);
    }

    /**
     * Truncates a file for open(O_TRUNC). The caller has locked the state and is using the lease.
     */
    void truncateLocked(Call call, FileState state) {
        writers.beforeWrite(call, state);
        var change =
                new AttributeChange(
                        null, null, null, 0L, null, null, null, 1, call.mustKillSuidGid());
        int errorsBefore = state.errors.count();
        resize(state, 0);
        var _ = apply(call, state, change, false);
        state.errors.onResized(errorsBefore);
    }

    /** Changes the size. The caller uses the WRITE lease. */
    private Attributes apply(
            Call call, FileState state, AttributeChange change, boolean checksQuota) {
        Attributes changed = tryApply(call, state, change);
        if (changed != null) {
            return changed;
        }
        call.beforeWait(WaitRank.SERVER);
        state.awaitSent();
        var _ = state.owned(); // A suspension may have broken the lease during the waits.
        return submitOwned(call, state, change, checksQuota);
    }

    /** Tries to apply a change locally. Returns null if the server must decide. */
    private @Nullable Attributes tryApply(Call call, FileState state, AttributeChange change) {
        Long size = change.size();
        boolean mayDecide = size == null || (size == 0 && mayEmptyHere(state));
        if (!mayDecide || state.isSending() || hasPendingKill(state)) {
            return null;
        }
        try (InodeAccess.Section _ = size == null ? null : access.resize(state)) {
            return tryLocal(call, state, change);
        }
    }

    /**
     * Submits a change and waits for the server while holding the file's lock. Under the WRITE
     * lease the command takes precedence over all others.
     */
    private Attributes submitOwned(
            Call call, FileState state, AttributeChange change, boolean checksQuota) {
        try (InodeAccess.Section _ = change.size() == null ? null : access.resize(state);
                NamespaceWriter.PendingChange _ = writer.change(List.of(state.inode))) {
            return submit(call, state, change, checksQuota);
        }
    }

    /**
     * Returns whether the file can be truncated to zero without a decision by the server. A chunk
     * that an evicted session could still write must be fenced first (R11). Every writer raises the
     * trim bound of a chunk that the file does not fill, so if there is no bound, the last writer
     * has either finished cleanly or is this mount.
     */
    private boolean mayEmptyHere(FileState state) {
        OwnedFile file = state.owned();
        return file.size() > 0 && file.size() < chunkBytes && file.trimBound() == 0;
    }

    private @Nullable Attributes tryLocal(Call call, FileState state, AttributeChange change) {
        int flushesBefore = data.writeBacks(state.inode);
        CommandOutcome outcome = writer.tryLocal(call.job(), command(call, state.inode, change));
        if (outcome == null) {
            return null;
        }
        Attributes attributes = outcome.inodeOrThrow();
        if (change.atimeNs() != null) {
            state.dropAccess();
        }
        settle(call, state, change, attributes, flushesBefore);
        return reader.overlay(attributes);
    }

    private static boolean hasPendingKill(FileState state) {
        OwnedFile file = state.ownedOrNull();
        return file != null && file.hasPendingKill();
    }

    private Attributes submit(
            Call call, FileState state, AttributeChange change, boolean checksQuota) {
        List<IssuedCommand> commands = new ArrayList<>(2);
        PendingAttributes kill =
                hasPendingKill(state) ? state.owned().takeKill() : PendingAttributes.NOTHING;
        if (kill.killSuidGid()) {
            commands.add(writeBacks.command(state.inode, kill));
        }
        commands.add(command(call, state.inode, change).checkingQuota(checksQuota));
        Attributes attributes;
        int flushesBefore = data.writeBacks(state.inode);
        try {
            List<CommandOutcome> outcomes =
                    change.size() == null
                            ? writer.submitOwned(call.job(), commands)
                            : writer.submitUninterruptibly(call.job(), commands, Call::answerEarly);
            attributes = outcomes.getLast().orThrow().inodeOrThrow();
        } catch (FsException e) {
            state.putBack(kill); // Clearing the bits twice does no harm.
            throw e;
        } finally {
            state.arrived();
        }
        if (change.atimeNs() != null) {
            state.dropAccess();
        }
        settle(call, state, change, attributes, flushesBefore);
        return reader.overlay(attributes);
    }

    /** FS_IOC_SETFLAGS: sets all flags, such as immutable and append-only. */
    void setInodeFlags(Call call, InodeId inode, int flags) {
        var set =
                new SetAttributesCommand(
                        inode, null, null, null, null, null, null, flags, false, false, false,
                        false, 0);
        IssuedCommand command = writer.issue(call.caller(), set);
        if (writer.tryLocal(call.job(), command) != null) {
            return;
        }
        call.beforeWait(WaitRank.OTHER_MOUNT);
        try (NamespaceWriter.PendingChange _ = writer.change(List.of(inode))) {
            var _ = writer.submitOne(call.job(), command);
        }
    }

    /**
     * Updates the local state of a file under this mount's WRITE lease after an attribute change.
     *
     * @param flushesBefore {@link org.keelfs.client.data.FileData#writeBacks} before the change
     */
    private void settle(
            Call call,
            FileState state,
            AttributeChange change,
            Attributes attributes,
            int flushesBefore) {
        OwnedFile file = state.ownedOrNull();
        Long size = change.size();
        if (file == null) {
            return;
        }
        if (size != null) {
            long old = file.size();
            boolean sparse = file.hasHoles(data.unreportedSectors(state.inode));

            state.pages.onTruncation(kernel.watchReply());
            file.onResized(size, attributes.mtimeNs(), chunkBytes);
            if (size > 0) {
                writeBacks.note(state.inode);
            }
            if (size < old) {

                if (!truncateBytes(state.inode, old, size, flushesBefore)) {
                    file.mayHold(old);
                }
                freeBeyond(call, state.inode, file);
                countKept(state.inode, file, old, sparse);
            } else if (size == 0) {
                // An empty file may have had a spare chunk. The server has dropped that chunk.
                data.replaced(state.inode, 0, 1);
            }
        } else if (change.mtimeNs() != null) {
            file.onTimesSet(attributes.mtimeNs());
        }
    }

    /**
     * Truncates the file's data, and returns whether no old bytes remain beyond the new end. A
     * failure here does not fail the call, because the server has already truncated the file.
     */
    private boolean truncateBytes(InodeId inode, long old, long size, int flushesBefore) {
        try {
            data.truncate(inode, old, size);
        } catch (FsException e) {
            LOG.info("{}: old bytes are left beyond its end: {}", inode, e.getMessage());
            return false;
        }
        return flushesBefore >= 0 && data.writeBacks(inode) == flushesBefore;
    }

    /**
     * Frees the part of the last chunk beyond the new end, because the server drops only whole
     * chunks. If the nodes do not respond, the next extension of the file does this.
     */
    private void freeBeyond(Call call, InodeId inode, OwnedFile file) {
        long size = file.size();
        try {
            if (file.trimBound() > size) {
                // Zeroing the rest of the last sector needs space, so it is also deferred if the
                // nodes are full.
                long from =
                        size % SECTOR != 0 && freeSpace.isShort(call)
                                ? Math.ceilDiv(size, SECTOR) * SECTOR
                                : size;
                data.trim(inode, from, file.trimBound());
                file.trimmed();
                if (from > size) {
                    file.mayHold(from);
                }
            }
        } catch (FsException e) {
            LOG.info("{}: the space beyond its end is not freed yet: {}", inode, e.getMessage());
        }
    }

    /**
     * Updates the count of sectors after a truncation, and asks the nodes if the file had holes.
     */
    private void countKept(InodeId inode, OwnedFile file, long oldSize, boolean sparse) {
        data.tellAllocatedDelta(inode, file.sectors::add);
        file.sectors.onTruncated(oldSize, file.size());
        long chunks = FileSize.chunks(file.size(), chunkBytes);
        if (!sparse || chunks == 0 || chunks > COUNTED_CHUNKS_MAX) {
            return;
        }
        try {
            data.flush(inode);
            data.tellAllocatedDelta(inode, file.sectors::add);
            file.sectors.onCounted(data.allocated(inode, 0, chunks));
        } catch (FsException e) {
            LOG.info("{}: its sectors are not counted: {}", inode, e.getMessage());
        }
    }

    private IssuedCommand command(Call call, InodeId inode, AttributeChange change) {
        Integer mode = change.mode();
        var set =
                new SetAttributesCommand(
                        inode,
                        mode == null ? null : mode & 0xFFF,
                        change.uid(),
                        change.gid(),
                        change.size(),
                        isNow(change.atimeNs()) ? null : change.atimeNs(),
                        isNow(change.mtimeNs()) ? null : change.mtimeNs(),
                        null,
                        isNow(change.atimeNs()),
                        isNow(change.mtimeNs()),
                        change.handle() != 0,
                        change.killSuidGid(),
                        0);
        return writer.issue(call.caller(), set);
    }

    private static boolean isNow(@Nullable Long timeNs) {
        return timeNs != null && timeNs == AttributeChange.NOW;
    }
}
