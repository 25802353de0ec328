package org.keelfs.client.vfs;

import com.google.protobuf.ByteString;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.Set;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.cache.CachedInode;
import org.keelfs.client.cache.MetadataCache.LastSeen;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.UnlinkGrace;
import org.keelfs.client.kernel.KernelNames;
import org.keelfs.client.lease.LeaseReturns;
import org.keelfs.model.InodeId;
import org.keelfs.wire.AttributesCodec;
import org.keelfs.wire.proto.MetadataProto.LeaseGrant;
import org.keelfs.wire.proto.RestartProto.InodeInUse;
import org.keelfs.wire.proto.RestartProto.ReleasedSession;
import org.keelfs.wire.proto.RestartProto.SeenName;

/**
 * The steps with which the process of a mount prepares its files for a planned restart
 * (docs/design/restart.md). It saves all changes, and returns all leases except those of open
 * inodes, which pass to the successor together with the kernel's pages.
 */
public final class Departure {
    private final VfsParts parts;
    private final FinalFlush flush;
    private final KernelNames kernelNames;
    private final LeaseReturns returns;
    private final UnlinkGrace grace;
    private final Conflicts conflicts;

    Departure(
            VfsParts parts,
            FinalFlush flush,
            KernelNames kernelNames,
            LeaseReturns returns,
            UnlinkGrace grace,
            Conflicts conflicts) {
        this.parts = parts;
        this.flush = flush;
        this.kernelNames = kernelNames;
        this.returns = returns;
        this.grace = grace;
        this.conflicts = conflicts;
    }

    /**
     * The directory entries in the kernel. They must all have expired before any request is held
     * back, because an expiry waits for the directory's lock, which such a request may hold.
     */
    public KernelNames kernelNames() {
        return kernelNames;
    }

    /**
     * Saves all changes. Waits for the servers.
     *
     * @throws FsException if they refuse a change
     */
    public void save() {
        flush.flushAll();
    }

    /** Returns the leases that do not pass to the successor. Waits for the server. */
    public void returnLeases() {
        int _ = returns.giveBackEach((inode, mode) -> mode.isShared() || !isOpen(inode));
    }

    private boolean isOpen(InodeId inode) {
        return parts.states().ifPresent(inode) instanceof FileState state && state.handles.isOpen();
    }

    /**
     * Describes the inodes in use. No request may be running, and the session must be frozen, so
     * that the description stays true. Never waits.
     *
     * @throws FsException EAGAIN with the reason why the mount is not at rest
     */
    public void describe(ReleasedSession.Builder session) {
        require(flush.unsaved().isEmpty() && parts.writer().isIdle(), "changes are not saved yet");
        require(parts.writer().constructions().isEmpty(), "directories are under construction");
        require(kernelNames.tryTakeBackAll(), "the kernel still has directory entries");
        Set<InodeId> inUse = new LinkedHashSet<>(grace.awaitingUnpin());
        parts.states().all().stream()
                .filter(
                        state ->
                                state.handles.isOpen()
                                        || state.handles.isPinned()
                                        || state.handles.isUnpinning())
                .forEach(state -> inUse.add(state.inode));
        Set<InodeId> leased = new HashSet<>();
        for (InodeId inode : inUse) {
            InodeInUse described = describe(inode);
            session.addInodes(described);
            if (described.hasLease()) {
                leased.add(inode);
            }
        }
        require(leased.containsAll(parts.leases().held()), "leases are not returned yet");
        describeNames(inUse, session);
        parts.cache()
                .allRemoved()
                .forEach(last -> session.addRemoved(AttributesCodec.encode(last)));
        conflicts.describe(session);
    }

    private static void require(boolean isAtRest, String why) {
        FsException.require(isAtRest, Errno.EAGAIN, why);
    }

    /** The file's lock keeps a recall from giving up the size after the lease has been read. */
    private InodeInUse describe(InodeId inode) {
        try (FileState state = parts.access().tryLock(inode)) {
            if (state == null || state.isSending() || parts.data().isInDoubt(inode)) {
                throw new FsException(Errno.EAGAIN, "a file is being saved");
            }
            InodeInUse.Builder described = state.describe();
            if (!(parts.leases().describe(inode) instanceof LeaseGrant lease)) {
                return described.clearOwned().build();
            }
            if (parts.cache().inode(inode) instanceof CachedInode cached) {
                described.setAttributes(AttributesCodec.encode(cached.attributes()));
            }
            return described.setLease(lease).build();
        }
    }

    private void describeNames(Set<InodeId> inodes, ReleasedSession.Builder session) {
        Set<InodeId> named = new HashSet<>();
        for (InodeId inode : inodes) {
            for (InodeId at = inode;
                    named.add(at) && parts.cache().lastSeen(at) instanceof LastSeen seen;
                    at = seen.parent()) {
                session.addNames(
                        SeenName.newBuilder()
                                .setInode(at.value())
                                .setParent(seen.parent().value())
                                .setName(ByteString.copyFrom(seen.name().bytes())));
            }
        }
    }
}
