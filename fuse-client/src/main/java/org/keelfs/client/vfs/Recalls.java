package org.keelfs.client.vfs;

import java.util.Collection;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.cache.CachedInode;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.data.FileData;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.FileStates;
import org.keelfs.client.inode.InodeAccess;
import org.keelfs.client.inode.OpenFilePins;
import org.keelfs.client.inode.OwnedFile;
import org.keelfs.client.inode.WriteBacks;
import org.keelfs.client.kernel.KernelNames;
import org.keelfs.client.lease.PageGate;
import org.keelfs.client.lease.RecallTarget;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.wire.RegisterCodec;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseRequest;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Does the work needed before a recalled lease can be returned to the server: flushes dirty data,
 * sends the file's size, pins open files, and invalidates caches. It also cleans up, and reports
 * lost data, when a lease is lost instead of returned.
 */
final class Recalls implements RecallTarget {
    private static final Logger LOG = LoggerFactory.getLogger(Recalls.class);

    /**
     * How long to wait for a joint flush. Small files reach the nodes within a round trip; if some
     * take longer, their sizes are sent individually.
     */
    private static final long TOGETHER_MS = 100;

    private static final long FIRST_GENERATION = 1;

    private final NamespaceWriter writer;
    private final MetadataCache cache;
    private final FileData data;
    private final FileStates states;
    private final InodeAccess access;
    private final KernelNames kernelNames;
    private final WriteBacks writeBacks;
    private final ClosedFiles closed;
    private final OpenFilePins openPins;
    private final DirectOperations direct;
    private final DirectoryLocks directoryLocks;

    final LostFiles lostFiles;
    final Conflicts conflicts = new Conflicts();

    Recalls(
            VfsParts parts,
            KernelNames kernelNames,
            WriteBacks writeBacks,
            OpenFilePins openPins,
            DirectOperations direct,
            DirectoryLocks directoryLocks) {
        this.directoryLocks = directoryLocks;
        this.direct = direct;
        this.writer = parts.writer();
        this.openPins = openPins;
        this.cache = parts.cache();
        this.data = parts.data();
        this.states = parts.states();
        this.access = parts.access();
        this.kernelNames = kernelNames;
        this.closed = parts.closed();
        this.writeBacks = writeBacks;
        this.lostFiles = new LostFiles(cache, data);
    }

    /**
     * Keeps no lease on a file that is open for writing. Applications could modify its pages
     * without a WRITE lease, and only files without a lease get theirs back in batches.
     */
    @Override
    public LeaseMode modeToKeep(InodeId inode, LeaseMode keep) {
        FileState state = states.ifPresent(inode);
        return state != null && state.handles.fillsOnlyUnderWrite() ? LeaseMode.NONE : keep;
    }

    @Override
    public boolean fillsOnlyUnderWrite(InodeId inode) {
        return states.ifPresent(inode) instanceof FileState state
                && state.handles.fillsOnlyUnderWrite();
    }

    @Override
    public boolean mayFillPages(InodeId inode) {
        FileState state = states.ifPresent(inode);
        return state != null && state.pages.mayExist();
    }

    @Override
    public @Nullable PageGate gateOf(InodeId inode) {
        return states.ifPresent(inode) instanceof FileState state ? state.pages.gate : null;
    }

    @Override
    public boolean mayBeDirectory(InodeId inode) {
        CachedInode known = cache.inode(inode);
        return known == null || known.attributes().isDirectory();
    }

    @Override
    public void beforeMoreRecalls() {
        try {
            writeBacks.sendStored();
        } catch (FsException e) {
            LOG.debug("Sizes wait for their recalls: {}", e.getMessage());
        }
    }

    @Override
    public void beforeReturns(Collection<InodeId> inodes) {
        var _ =
                data.flushTogether(inodes)
                        .orTimeout(TOGETHER_MS, TimeUnit.MILLISECONDS)
                        .exceptionally(_ -> null)
                        .join();
        writeBacks.sendFlushed(inodes.stream().filter(this::isOwnedAndStored).toList());
    }

    /** Whether the size of a file can be sent now. */
    private boolean isOwnedAndStored(InodeId inode) {
        FileState state = states.ifPresent(inode);
        return state != null && state.ownedOrNull() != null && !data.isDirty(inode);
    }

    @Override
    public void beforeReturn(
            InodeId inode, LeaseMode held, LeaseMode keep, ReturnLeaseRequest.Builder request) {
        closed.onRecalled(inode);
        boolean doubt = false;
        if (held == LeaseMode.WRITE && states.ifPresent(inode) != null) {
            doubt = !flush(inode);
        }
        if (held == LeaseMode.WRITE) {
            doubt |= data.isInDoubt(inode);
            data.handOver(inode)
                    .forEach(whole -> request.addHandOvers(RegisterCodec.encode(whole)));
            request.setInDoubt(doubt);
        }
        if (held == LeaseMode.DIRECT) {
            direct.beforeReturn(inode);
        }
        if (keep == LeaseMode.NONE) {
            // This must precede the return, because another mount may change directory entries
            // right after it.
            kernelNames.takeBack(inode);
            pinIfOpen(inode);
        }
        writer.awaitDecided(inode);
        CachedInode last = cache.inode(inode);
        if (last != null && held.covers(LeaseMode.READ) && !doubt) {
            data.settle(inode, request.getGeneration(), last.attributes().version());
        }

        if (held.covers(LeaseMode.READ) && !keep.covers(LeaseMode.READ)) {
            directoryLocks.beforeReturn();
        }
        boolean trimmed = disown(inode, held);
        request.setTrimmed(trimmed && !doubt);
        empty(inode, keep);
    }

    /**
     * Gives up this mount's ownership of a file. Waits for the file's lock only under WRITE,
     * because under READ the mount owns nothing of the file.
     *
     * @return whether the nodes are known to hold nothing beyond the end of the file
     */
    private boolean disown(InodeId inode, LeaseMode held) {
        FileState state = states.ifPresent(inode);
        if (state == null) {
            return false;
        }
        if (held != LeaseMode.WRITE) {
            state.dropAccess();
            return false;
        }
        try (FileState locked = access.lock(inode)) {
            OwnedFile file = locked.ownedOrNull();
            if (file != null && cache.inode(inode) instanceof CachedInode known) {
                // A READ lease may remain, and a local write-back has cached only the estimate.
                Attributes last = known.attributes();
                cache.update(last.withSize(last.size(), file.sectors.atMost(last.size(), 0)));
            }
            states.disown(locked);
            return file != null && file.trimBound() == 0;
        }
    }

    /**
     * Empties the caches that {@code keep} does not cover. The server has all that was written
     * under the lease.
     */
    private void empty(InodeId inode, LeaseMode keep) {
        if (!data.park(inode)) {
            abandon(inode, Errno.EIO, "their lease is gone");
        }
        if (keep == LeaseMode.NONE) {
            cache.forget(inode);
        }
    }

    /**
     * Makes the cached data usable again. It is still valid because no other mount can have written
     * in between.
     */
    @Override
    public void onReadKept(InodeId inode) {
        CachedInode known = cache.inode(inode);
        if (known != null) {
            data.resume(inode, known.attributes().version(), FIRST_GENERATION);
        }
    }

    /** Pins an open inode, because no recall will announce its removal any more. */
    @Override
    public void onDropped(InodeId inode) {
        direct.onDropped(inode);
        try {
            pinIfOpen(inode);
        } catch (FsException e) {
            LOG.debug("{} is open without a pin: {}", inode, e.getMessage());
        }
    }

    @Override
    public void forget(InodeId inode) {
        directoryLocks.onLeaseLost();
        cache.forget(inode);
        kernelNames.takeBack(inode);
    }

    /**
     * Writes the dirty data, then the size and timestamps. Returns false if data was refused and
     * dropped. Throws if the data is kept, which happens when the nodes or the server did not
     * respond, an outcome is unknown, or the data is waiting for space.
     */
    private boolean flush(InodeId inode) {
        boolean well = true;
        try {
            data.flush(inode);
        } catch (FsException e) {
            if (!isRefusal(e) || !tryDrop(inode, e)) {
                throw e;
            }
            well = false;
        }
        try (FileState state = access.lock(inode)) {
            writeBacks.sendLocked(state);
        } catch (FsException e) {
            if (!isRefusal(e)) {
                throw e;
            }
            reportLoss(inode, e.errno(), "its size is lost with the lease: " + e.getMessage());
        }
        writeBacks.sendAccess(List.of(inode));
        return well;
    }

    /**
     * Drops refused data if the writing application has also received ENOSPC, so that another mount
     * can remove a file that fills the nodes. Other data keeps waiting for space.
     */
    private boolean tryDrop(InodeId inode, FsException refusal) {
        try (FileState state = access.lock(inode)) {
            if (!state.writeRefused && refusal.errno() != Errno.ESTALE) {
                return false;
            }
            OwnedFile file = state.ownedOrNull();
            if (file != null) {
                data.tellAllocatedDelta(inode, file.sectors::add);
                file.onDropped(data.storedSize(inode));
            }
            boolean isReported = state.writeRefused && !state.errors.barsReads();
            abandon(inode, refusal.errno(), refusal.getMessage());
            if (isReported) {
                state.errors.tellReader();
            }
            return true;
        }
    }

    private void reportLoss(InodeId inode, Errno errno, String what) {
        if (!writeBacks.markIfGone(inode, errno)) {
            LOG.error("{}: {}", inode, what);
            states.onError(inode, errno);
        }
    }

    /**
     * Returns whether an error is a definite refusal. A missing reply is not, so nothing is dropped
     * for it.
     */
    private static boolean isRefusal(FsException e) {
        return e.errno() != Errno.EIO && e.errno() != Errno.EINTR;
    }

    /** Drops all buffered data of an inode. If some was dirty, fsync(2) reports the loss. */
    private void abandon(InodeId inode, Errno errno, @Nullable String why) {
        if (data.isDirty(inode)) {
            // Record the error first, so that a concurrent fsync(2) finds either the data or the
            // error.
            reportLoss(inode, errno, "bytes that were not yet written are lost: " + why);
        }
        boolean _ = data.abandon(inode);
    }

    /**
     * Pins a file if it is open. Without a lease, only a pin keeps an open file alive when another
     * mount removes its last link.
     */
    void pinIfOpen(InodeId inode) {
        openPins.pinIfOpen(List.of(inode));
    }

    @Override
    public void onLost(InodeId inode) {
        FileState state = states.ifPresent(inode);
        boolean unreachable = state != null && isUnreachable(state);
        if (state != null) {
            if (!unreachable && state.ownedOrNull() instanceof OwnedFile file) {
                lostFiles.keep(inode, file.size(), false);
                if (data.isDirty(inode) || file.hasPendingSizeOrMode()) {
                    conflicts.add(inode);
                }
            }
            if (unreachable) {
                state.handles.markGone(); // Otherwise its pending size would count as a loss.
            }
            // From now on a writer notices the loss, and drops the bytes that it still adds.
            state.lose();
        }
        if (unreachable) {
            data.markDeleted(inode);
            boolean _ = data.abandon(inode);
        } else {
            abandon(inode, Errno.EIO, "their lease is lost");
        }
        forget(inode);
    }

    /**
     * Returns whether a file has neither a link nor a handle, so that no application can miss its
     * data. Its last close may have reached the server just before a suspension or a restart.
     */
    private boolean isUnreachable(FileState state) {
        return !state.handles.isOpen()
                && (states.isDeleting(state.inode) || cache.hasNoLink(state.inode));
    }

    /**
     * Cleans up after a lease was broken while the session was suspended. Never blocks.
     *
     * @param whole see {@link LostFiles#keep}
     * @return whether dirty data or a pending size is lost with the lease
     */
    boolean onBroken(InodeId inode, boolean whole) {
        boolean lost = false;
        if (states.ifPresent(inode) instanceof FileState state) {
            OwnedFile file = state.ownedOrNull();
            state.onLeaseBroken();
            lost =
                    file != null
                            && !isUnreachable(state)
                            && (whole || data.isDirty(inode) || file.hasPendingSizeOrMode());
            if (file != null && lost) {
                lostFiles.keep(inode, file.size(), whole);
                states.onLost(inode);
            } else if (isUnreachable(state)) {
                data.markDeleted(inode);
            }
        }
        boolean _ = data.abandon(inode);
        forget(inode);
        return lost;
    }
}
