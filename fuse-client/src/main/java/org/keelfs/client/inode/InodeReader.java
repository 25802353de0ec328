package org.keelfs.client.inode;

import com.google.protobuf.ByteString;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.LockOrder;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;
import org.keelfs.client.cache.CachedDirectory;
import org.keelfs.client.cache.CachedInode;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.data.FileData;
import org.keelfs.client.kernel.KernelNames;
import org.keelfs.client.lease.LeaseOptions;
import org.keelfs.client.lease.Leases;
import org.keelfs.client.meta.NamespaceClient;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.Attributes;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.Acl;
import org.keelfs.namespace.Permissions;
import org.keelfs.wire.AttributesCodec;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseReply;
import org.keelfs.wire.proto.MetadataProto.Attr;
import org.keelfs.wire.proto.MetadataProto.GetInodeReply;
import org.keelfs.wire.proto.MetadataProto.LeaseGrant;
import org.keelfs.wire.proto.MetadataProto.Xattr;

/**
 * Reads the attributes, extended attributes and symlink targets of inodes. They come from the cache
 * while a lease covers the inode, and from the metadata server otherwise. Local changes that the
 * server has not yet seen are applied on top. This class also fills the cache when a lease is
 * granted, and decides how long the kernel may cache attributes.
 */
public final class InodeReader {
    private static final int SUID_SGID = 06000;

    private final Leases leases;
    private final NamespaceWriter writer;
    private final MetadataCache cache;
    private final FileData data;
    private final FileStates states;
    private final NamespaceClient namespace;
    private final KernelNames kernelNames;
    private final SharedInodes shared;
    private final Predicate<InodeId> isLocked;

    /**
     * @param isLocked whether an application has an exclusive file lock on an inode. Must not wait
     */
    public InodeReader(
            Leases leases,
            NamespaceWriter writer,
            MetadataCache cache,
            FileData data,
            FileStates states,
            NamespaceClient namespace,
            KernelNames kernelNames,
            Predicate<InodeId> isLocked) {
        this.isLocked = isLocked;
        this.leases = leases;
        this.writer = writer;
        this.cache = cache;
        this.data = data;
        this.states = states;
        this.namespace = namespace;
        this.kernelNames = kernelNames;
        this.shared = new SharedInodes(leases, data);
    }

    /** What the mount has cached under leases in a shared mode. */
    public SharedInodes shared() {
        return shared;
    }

    /**
     * Returns attributes of which only the type, mode, owner and flags are certain to be current.
     * For an inode in a shared mode this saves a round trip.
     */
    public Attributes permissions(Call call, InodeId inode) {
        LockOrder.beforeWait(WaitRank.OTHER_MOUNT);
        return shared.cached(inode) instanceof CachedInode known
                ? known.attributes()
                : attributes(call, inode);
    }

    /**
     * Calls {@link Leases#acquireForWriting}, and caches the inodes that arrive with the grants.
     */
    void acquireForWriting(List<InodeId> inodes) {
        leases.acquireForWriting(inodes, this::onAcquired);
    }

    /** Implements {@link InodeUse#attributes}. */
    Attributes underLease(Call call, InodeId inode) {
        CachedInode known = cache.inode(inode);
        return overlay(
                known != null ? known.attributes() : fetchOrRemoved(call, inode, WaitRank.SERVER));
    }

    /** The cached inode while a lease covers it, else null. */
    public @Nullable CachedInode cached(InodeId inode) {
        return leases.covers(inode, LeaseMode.READ) ? cache.inode(inode) : null;
    }

    /**
     * Returns whether the cached inode shows that the caller lacks a permission that the server
     * checks. A prefetch must not send its request in that case, because the audit log would record
     * a denial. Never waits.
     *
     * @param mask the permissions required, as in access(2)
     */
    public boolean isKnownRefused(Call call, InodeId inode, int mask) {
        CachedInode known =
                namespace.session().privileges().isUnprivileged() ? cached(inode) : null;
        if (known == null) {
            return false;
        }
        Map<Name, byte[]> xattrs = known.xattrs();
        return xattrs == null
                || !Permissions.allows(
                        known.attributes(), () -> xattrs.get(Acl.ACCESS), call.caller(), mask);
    }

    /** The inode of ".." while a lease covers the directory, else null. */
    public @Nullable InodeId knownParent(InodeId directory) {
        boolean covered = leases.covers(directory, LeaseMode.READ);
        CachedDirectory cached = covered ? cache.directoryIfPresent(directory) : null;
        return cached == null ? null : cached.parent();
    }

    /** Returns the attributes as applications on this mount see them. */
    public Attributes attributes(Call call, InodeId inode) {
        LockOrder.beforeWait(WaitRank.OTHER_MOUNT);
        while (true) {
            OwnedFile owned = ownedOrNull(inode);
            Attributes seen = covered(inode);
            if (seen == null) {
                seen = underRecalledLease(inode);
            }
            if (seen == null) {
                seen = overlay(fetchOrRemoved(call, inode, WaitRank.OTHER_MOUNT));
            }
            // If the lease was returned in the meantime, the server's reply may lack the latest
            // size.
            if (owned == null || owned.equals(ownedOrNull(inode))) {
                return seen;
            }
        }
    }

    /** Like {@link #attributes} while a lease covers them, and otherwise null. Never waits. */
    public @Nullable Attributes covered(InodeId inode) {
        return overlaid(inode, () -> cached(inode));
    }

    /** Overlays the cached inode, and reads it again if a write-back has changed it meanwhile. */
    private @Nullable Attributes overlaid(InodeId inode, Supplier<@Nullable CachedInode> read) {
        while (true) {
            BooleanSupplier isComplete =
                    ownedOrNull(inode) instanceof OwnedFile file ? file.watchMoves() : () -> true;
            Attributes seen =
                    read.get() instanceof CachedInode known ? overlay(known.attributes()) : null;
            if (isComplete.getAsBoolean()) {
                return seen;
            }
        }
    }

    private @Nullable OwnedFile ownedOrNull(InodeId inode) {
        FileState state = states.ifPresent(inode);
        return state == null ? null : state.ownedOrNull();
    }

    /**
     * Returns the cached attributes under a lease that is being recalled, or null. The server would
     * reply too late, because the kernel ignores attributes that arrive after the invalidation
     * (docs/decisions/0024).
     */
    private @Nullable Attributes underRecalledLease(InodeId inode) {
        return leases.look(inode, () -> overlaid(inode, () -> cache.inode(inode)));
    }

    /**
     * Fetches the attributes, or returns the last known ones if the inode was removed. A removed
     * inode may still be in use, because the kernel does not report that a directory is a working
     * directory or that a pipe is open.
     */
    private Attributes fetchOrRemoved(Call call, InodeId inode, WaitRank rank) {
        try {
            return fetch(call, inode, rank).attributes();
        } catch (FsException e) {
            Attributes removed = e.errno() == Errno.ESTALE ? cache.removed(inode) : null;
            if (removed == null) {
                throw e;
            }
            return removed;
        }
    }

    /** The server's attributes with the changes that the server does not know yet. */
    public Attributes overlay(Attributes known) {
        FileState state = states.ifPresent(known.inode());
        return state == null ? known : state.overlay(known, data.unreportedSectors(known.inode()));
    }

    /**
     * Returns how many nanoseconds the kernel may cache these attributes under a lease. The result
     * is 0 for a setuid or setgid file, because writes clear these bits in the mount and the kernel
     * does not expect that. It is also 0 for a file whose holes are being filled, because its block
     * count is known only once the data is stored, and for a file without links, for the sake of
     * {@code LatestLookups}.
     */
    public long validNs(Attributes attributes) {
        InodeId inode = attributes.inode();
        if (!attributes.isDirectory()) {
            boolean mayLoseBits = (attributes.mode() & SUID_SGID) != 0;
            boolean named = attributes.linkCount() > 0;
            boolean mayKeep = named && !mayLoseBits && !isBeingWritten(attributes);
            long validNs = mayKeep ? leases.kernelMayKeepNs(inode) : 0;
            return validNs > 0 && isNewest(attributes) ? validNs : 0;
        }
        long validNs = kernelNames.areUsable(inode) ? leases.coveredNs(inode) : 0;
        return validNs > 0 && isNewest(attributes) ? validNs : 0;
    }

    /**
     * Returns whether these attributes belong to the current lease. The kernel must not cache older
     * ones, because their invalidation may already have happened.
     */
    private boolean isNewest(Attributes attributes) {
        CachedInode known = cache.inode(attributes.inode());
        return known != null && known.attributes().version() == attributes.version();
    }

    /**
     * Returns whether writes require the kernel to ask for the attributes each time. The kernel
     * itself drops the attributes after each write through its page cache. A recall drops those
     * pages anyway, so cached attributes cause no further invalidation (decision 0024).
     */
    private boolean isBeingWritten(Attributes file) {
        InodeId inode = file.inode();
        FileState state = states.ifPresent(inode);
        if (state == null) {
            return false;
        }
        if (state.handles.isOpenForWriting()) {
            // A file without stored sectors reports one sector as soon as a page may be dirty.
            if (!state.pages.mayExist()
                    || state.pages.hasDirectWriters()
                    || state.pages.wereWrittenBack
                    || file.allocatedSectors() <= 1) {
                return true;
            }
            if (state.ownedOrNull() instanceof OwnedFile owned && !owned.hasHoles(0)) {
                return false;
            }
        }
        return data.isDirty(inode) || data.unreportedSectors(inode) != 0;
    }

    public Map<Name, byte[]> xattrs(Call call, InodeId inode) {
        LockOrder.beforeWait(WaitRank.OTHER_MOUNT);
        CachedInode known = cached(inode);
        known = known == null ? shared.cached(inode) : known;
        Map<Name, byte[]> xattrs = known == null ? null : known.xattrs();
        if (xattrs == null && known == null && cache.removed(inode) != null) {
            return Map.of();
        }
        if (xattrs == null) {
            xattrs = fetch(call, inode, WaitRank.OTHER_MOUNT).xattrs();
        }
        return xattrs == null ? Map.of() : xattrs;
    }

    public byte[] symlinkTarget(Call call, InodeId inode) {
        CachedInode known = cached(inode);
        byte[] target = known == null ? null : known.symlinkTarget();
        if (target == null) {
            target = fetch(call, inode, WaitRank.OTHER_MOUNT).symlinkTarget();
        }
        if (target == null) {
            throw new FsException(Errno.EINVAL, inode + " is not a symlink");
        }
        return target;
    }

    private CachedInode fetch(Call call, InodeId inode, WaitRank rank) {
        leases.onWanted(inode);
        call.beforeWait(rank);
        GetInodeReply reply = namespace.inode(inode, r -> learn(r.getLease(), () -> decode(r)));
        if (reply.getErrno() != 0) {
            throw gone(inode, reply.getErrno());
        }
        return decode(reply);
    }

    private static CachedInode decode(GetInodeReply reply) {
        return decode(
                reply.getInode(),
                reply.getXattrsList(),
                reply.getXattrsComplete(),
                reply.getSymlinkTarget());
    }

    private FsException gone(InodeId inode, int errno) {
        Errno e = Errno.of(errno);
        return new FsException(e == Errno.ENOENT ? Errno.ESTALE : e, inode + " is gone");
    }

    /**
     * Caches an inode if this mount accepts the lease that came with it. Runs on the event loop.
     */
    public void learn(LeaseGrant grant, Supplier<CachedInode> answer) {
        learn(grant, answer, () -> {});
    }

    /**
     * Like {@link #learn(LeaseGrant, Supplier)}.
     *
     * @param onAccepted runs after that, before any later recall. Must not wait.
     */
    public void learn(LeaseGrant grant, Supplier<CachedInode> answer, Runnable onAccepted) {
        if (!isUnaskedBesideWriters(grant)) {
            leases.onGrantOfAnyMode(
                    grant,
                    () -> {
                        keepSettled(grant, answer.get());
                        onAccepted.run();
                    });
        }
    }

    /**
     * Caches the inode of a reply, unless the reply may lack a pending change that the server has
     * not yet received.
     */
    private void keepSettled(LeaseGrant grant, CachedInode fetched) {
        InodeId inode = fetched.attributes().inode();
        if (leases.holds(inode, LeaseMode.WRITE)) {
            writer.names().onWriteAcquired();
        }
        if (!leases.holds(inode, LeaseMode.READ)) {
            shared.learn(fetched);
        } else if (writer.isPending(inode)) {
            resume(grant, fetched.attributes());
            if (cache.inode(fetched.attributes().inode()) != null) {
                own(grant, fetched.attributes());
            }
        } else {
            keep(grant, fetched);
        }
    }

    /**
     * Returns whether this is an unrequested lease on a file whose pages applications on this mount
     * could modify. For such a file the mount accepts only the WRITE lease that it has requested
     * (DESIGN, "Leases"). A WRITE request from the kernel keeps a page locked while it waits for
     * its own grant, and the recall of the unrequested lease would wait for that page.
     */
    private boolean isUnaskedBesideWriters(LeaseGrant grant) {
        var inode = new InodeId(grant.getInode());
        FileState state = states.ifPresent(inode);
        boolean read = grant.getMode() == org.keelfs.wire.proto.MetadataProto.LeaseMode.READ;
        return state != null
                && state.needsWriteToRead()
                && (read || !leases.holds(inode, LeaseMode.WRITE));
    }

    /** Caches the attributes that arrive with a requested lease. Runs on the event loop. */
    void onAcquired(AcquireLeaseReply reply) {
        CachedInode fetched =
                decode(
                        reply.getInode(),
                        reply.getXattrsList(),
                        reply.getXattrsComplete(),
                        reply.getSymlinkTarget());
        keepSettled(reply.getLease(), fetched);
    }

    /** Asks for a layout too if the file is locked, because its contents will then be used. */
    LeaseOptions withLayoutIfLocked(InodeId inode, LeaseOptions options) {
        return isLocked.test(inode) ? options.withLayout() : options;
    }

    /** Caches the inode that came with a lease that the mount now holds. Runs on the event loop. */
    public void keep(LeaseGrant grant, CachedInode fetched) {
        Attributes attributes = fetched.attributes();
        resume(grant, attributes);
        cache.learn(fetched);
        own(grant, attributes);
    }

    /**
     * Takes ownership of the inode if the grant is a WRITE lease. Changes nothing if the mount
     * already owns it.
     */
    private void own(LeaseGrant grant, Attributes attributes) {
        boolean write = grant.getMode() == org.keelfs.wire.proto.MetadataProto.LeaseMode.WRITE;
        if (write) {
            writer.onWriteGranted(attributes.inode());
        }
        if (write && attributes.isRegular()) {
            states.onWriteGranted(attributes, grant.getTrimBound(), grant.getDoubtfulSectors());
        }
    }

    private void resume(LeaseGrant grant, Attributes attributes) {
        data.resume(attributes.inode(), attributes.version(), grant.getCertainSince());
    }

    public static CachedInode decode(
            Attr attr, List<Xattr> xattrs, boolean xattrsComplete, ByteString target) {
        Attributes attributes = AttributesCodec.decode(attr);
        Map<Name, byte[]> map = null;
        if (xattrsComplete) {
            map = new HashMap<>();
            for (Xattr xattr : xattrs) {
                map.put(Name.of(xattr.getName().toByteArray()), xattr.getValue().toByteArray());
            }
        }
        boolean symlink = attributes.type() == org.keelfs.model.FileType.SYMLINK;
        return new CachedInode(attributes, map, symlink ? target.toByteArray() : null);
    }
}
