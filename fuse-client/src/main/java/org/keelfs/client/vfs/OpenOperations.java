package org.keelfs.client.vfs;

import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.api.Opened;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.directory.DirectoryPrefetcher;
import org.keelfs.client.inode.AccessTimes;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.FileStates;
import org.keelfs.client.inode.Handles;
import org.keelfs.client.inode.Handles.FileHandle;
import org.keelfs.client.inode.InodeAccess;
import org.keelfs.client.inode.InodeFlags;
import org.keelfs.client.inode.InodeReader;
import org.keelfs.client.inode.InodeUse;
import org.keelfs.client.inode.OpenHandles;
import org.keelfs.client.inode.OwnedFile;
import org.keelfs.client.inode.Pins;
import org.keelfs.client.inode.UnlinkGrace;
import org.keelfs.client.kernel.LatestLookups;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.client.lease.LeaseOptions;
import org.keelfs.client.lease.Leases;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.Attributes;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.Acl;
import org.keelfs.namespace.Permissions;

/**
 * Implements open(2) for files: acquires the lease, handles O_TRUNC, creates the handle, and
 * decides whether the kernel may use its page cache for that handle.
 */
final class OpenOperations {
    private final Leases leases;

    private final MetadataCache cache;
    private final FileStates states;
    private final InodeAccess access;
    private final InodeReader reader;
    private final Handles handles;

    private final AttributeOperations attributeOperations;
    private final AccessTimes accessTimes;
    private final Pins pins;
    private final UnlinkGrace kept;
    private final DirectoryPrefetcher ahead;
    private final LatestLookups latestLookups;
    private final KernelCache kernel;

    OpenOperations(
            VfsParts parts,
            Handles handles,
            UnlinkGrace kept,
            AttributeOperations attributeOperations,
            AccessTimes accessTimes,
            DirectoryPrefetcher ahead,
            LatestLookups latestLookups,
            KernelCache kernel) {
        this.kernel = kernel;
        this.leases = parts.leases();

        this.cache = parts.cache();
        this.states = parts.states();
        this.access = parts.access();
        this.reader = parts.reader();
        this.handles = handles;

        this.attributeOperations = attributeOperations;
        this.accessTimes = accessTimes;
        this.pins = parts.pins();
        this.kept = kept;
        this.ahead = ahead;
        this.latestLookups = latestLookups;
    }

    /** Returns whether another mount has removed the last link to a file that is not open here. */
    boolean isUnnamed(Attributes attributes) {
        if (attributes.linkCount() > 0 || !attributes.isRegular()) {
            return false;
        }
        FileState state = states.ifPresent(attributes.inode());
        boolean open = state != null && (state.handles.isOpen() || state.handles.isPinned());
        return !open && cache.removed(attributes.inode()) == null;
    }

    /** Opens a file that this call has just looked up. */
    Opened openFound(Call call, InodeId inode, int flags) {
        latestLookups.onFound(call, inode);
        return open(call, inode, flags);
    }

    Opened open(Call call, InodeId inode, int asked) {
        int flags = ResentChanges.flagsLeft(asked);
        boolean truncates = (flags & OpenFlags.TRUNCATE) != 0;
        boolean writes = OpenFlags.writes(flags) || truncates;
        if (truncates) {
            call.beforeWait(WaitRank.OTHER_MOUNT);
        }
        if (writes) {
            ahead.beforeChange(call, inode);
        }
        if (writes
                && (flags & (OpenFlags.APPEND | OpenFlags.TRUNCATE)) == 0
                && (call.mayBlock() || leases.isContended(inode))) {
            attributeOperations.truncationCount.expect(call, inode);
        }
        requirePermitted(call, inode, flags);
        LeaseMode mode = writes ? LeaseMode.WRITE : LeaseMode.READ;
        LeaseOptions options =
                (flags & (OpenFlags.DIRECT | OpenFlags.APPEND | OpenFlags.TRUNCATE))
                                == OpenFlags.DIRECT
                        ? DirectOperations.optionsToJoin(states.ifPresent(inode))
                        : LeaseOptions.NONE;
        try (InodeUse use = access.use(call, inode, mode, false, options)) {
            while (true) {
                boolean known = cache.inode(inode) != null;
                Attributes attributes = use.attributes(call);
                if (attributes.isDirectory()) {
                    throw new FsException(Errno.EISDIR);
                }
                InodeFlags.requireMayOpen(attributes, flags);
                OpenHandles unpinning;
                try (FileState state = access.lock(call, inode)) {
                    if (known && cache.inode(inode) == null) {
                        // The inode was removed before the state was locked.
                        continue;
                    }
                    if (!state.handles.isUnpinning()) {
                        return openLocked(call, state, attributes, flags);
                    }
                    unpinning = state.handles;
                }
                call.beforeWait(WaitRank.FILE);
                unpinning.awaitUnpinned();
            }
        }
    }

    /**
     * Whether the caller may open the file, for the cases in which the kernel cannot check that.
     */
    boolean mayOpen(Call call, Attributes found, int flags) {
        int mode = flags & OpenFlags.ACCESS_MASK;
        int mask = mode == OpenFlags.READ_ONLY ? 4 : mode == OpenFlags.WRITE_ONLY ? 2 : 6;
        boolean truncates = (flags & OpenFlags.TRUNCATE) != 0;
        mask = truncates ? mask | 2 : mask;
        Caller caller = call.caller();
        if (caller.mapped() != null) {
            // Ignore such capabilities, because they may depend on a check by the kernel.
            caller = new Caller(caller.uid(), caller.gid(), caller.groups());
        }
        return Permissions.allows(
                found, () -> reader.xattrs(call, found.inode()).get(Acl.ACCESS), caller, mask);
    }

    /**
     * Repeats the kernel's check if the kernel may have missed a chmod or chown. The owner and root
     * are exempt, because they could change the mode themselves.
     */
    private void requirePermitted(Call call, InodeId inode, int flags) {
        if (call.pid() != 0
                && call.caller().uid() != 0
                && states.ifPresent(inode) instanceof FileState state
                && state.handles.isOpenForWriting()
                && state.inKernel.mayHaveOldPermissions()) {
            Attributes now = reader.attributes(call, inode);
            FsException.require(
                    now.uid() == call.caller().uid() || mayOpen(call, now, flags),
                    Errno.EACCES,
                    "the permissions of the file have changed");
        }
    }

    private Opened openLocked(Call call, FileState state, Attributes attributes, int flags) {

        if ((flags & OpenFlags.TRUNCATE) != 0 && attributes.isRegular()) {
            attributeOperations.truncateLocked(call, state);
        }
        boolean unnamed = attributes.linkCount() == 0 && !state.handles.isPinned();
        if (unnamed) {
            call.beforeWait(WaitRank.SERVER);
        }
        latestLookups.onOpen(call, state.inode, unnamed);
        if (unnamed) {
            // Another mount has just replaced the file, and keeps the old inode only briefly.
            try {
                pins.pin(state);
            } finally {
                kept.onPinSent(state.inode); // Even without a reply, it may be pinned.
            }
        }
        boolean contended =
                leases.isContended(state.inode) || leases.holds(state.inode, LeaseMode.DIRECT);
        boolean dropsPages = leases.mayHaveOlderPages(state.inode) && !state.handles.isOpen();
        boolean mayBeMapped = state.pages.mayBeDirty();
        if (!state.handles.isOpen() && state.inKernel.mtime.told().isEmpty()) {
            state.inKernel.mtime.onTold(attributes.mtimeNs(), leases.watch(state.inode));
        }
        Opened opened = addHandle(call, state, flags, contended);
        if (dropsPages) {
            return opened.withoutCache();
        }
        boolean reads = (flags & OpenFlags.ACCESS_MASK) != OpenFlags.WRITE_ONLY;

        if (!reads || !accessTimes.isDue(attributes, flags)) {
            return opened;
        }
        if (mayBeMapped
                || state.inKernel.isGrowingBesideReaders()
                || (opened.directIo() && opened.keepCache())) {
            // Dropping the pages now could give a reader zeros, or lose a direct read into them, so
            // the open counts as the access.
            accessTimes.onRead(call, state.inode, opened.handle());
            return opened;
        }
        // The kernel drops its pages, so that the next read reaches this mount and changes the
        // access time. This happens once for each change of the file, and once a day.
        return opened.withoutCache();
    }

    /**
     * Adds a handle to a locked state. Handles for appending bypass the page cache: while a cached
     * append waits for its lease, the kernel ignores the size in all GETATTR replies
     * (FUSE_I_SIZE_UNSTABLE in fs/fuse/file.c), so readers would miss the appends of other mounts.
     *
     * @param contended whether several mounts use the file; the handle then bypasses the page cache
     */
    Opened addHandle(Call call, FileState state, int flags, boolean contended) {
        boolean writes = OpenFlags.writes(flags);
        boolean noCache = (flags & OpenFlags.DIRECT) != 0;
        boolean past =
                writes
                        ? noCache || (flags & OpenFlags.APPEND) != 0 || fillsEmptyFile(state, flags)
                        : state.pages.hasDirectWriters();
        // The guards against the kernel's races on cached pages need to see the caller in /proc.
        boolean isInvisible = kernel.mapsDirectHandles() && !kernel.mayInspect(call.pid());
        // The kernel would not ask for the bytes of a file that a loss has left empty.
        boolean direct = contended || past || isInvisible || state.errors.barsReads();
        // A reader of a growing file can get zeros from its last page. The pages stay, because
        // dropping them would do that to the readers that came earlier.
        boolean follows =
                !writes
                        && state.handles.isOpenForWriting()
                        && state.inKernel.isGrowing()
                        && kernel.mapsDirectHandles();
        boolean cached = !direct && !follows && !noCache;
        // A direct read into a shared mapping is lost if its page is dropped.
        boolean mayBeMapped = state.pages.mayExist() && state.pages.mayBeDirty();
        boolean keepsPages = !direct || (mayBeMapped && !contended && !state.errors.barsReads());
        if (!state.handles.isOpen()) {
            state.inKernel.onFirstOpen(contended ? () -> false : leases.watch(state.inode));
        }

        var handle =
                new FileHandle(state.inode, call.job(), flags, cached, state.errors.toldBefore());
        handle.opener = call.pid();
        state.onOpen(handle);
        return new Opened(handles.add(handle), keepsPages, direct || follows, direct);
    }

    /**
     * Returns whether a write-only handle for an empty file should bypass the page cache. Such a
     * handle cannot read or map its pages, so copying its data into them is wasted work. Readers
     * that open the file in the meantime bypass the cache too, and must still be able to map it.
     */
    private boolean fillsEmptyFile(FileState state, int flags) {
        return (flags & OpenFlags.ACCESS_MASK) == OpenFlags.WRITE_ONLY
                && kernel.mapsDirectHandles()
                && !state.pages.mayExist()
                && state.ownedOrNull() instanceof OwnedFile file
                && file.size() == 0;
    }
}
