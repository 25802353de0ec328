package org.keelfs.client.directory;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.DirectorySink;
import org.keelfs.client.api.Entry;
import org.keelfs.client.api.Opened;
import org.keelfs.client.cache.CachedDirectory;
import org.keelfs.client.cache.CachedDirectory.Child;
import org.keelfs.client.cache.CachedDirectory.Listed;
import org.keelfs.client.cache.CachedInode;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.cache.PrefetchWindow.Batch;
import org.keelfs.client.inode.DirectoryPage;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.Handles;
import org.keelfs.client.inode.Handles.FileHandle;
import org.keelfs.client.inode.InodeAccess;
import org.keelfs.client.inode.InodeReader;
import org.keelfs.client.kernel.KernelNames;
import org.keelfs.client.kernel.MovedFiles;
import org.keelfs.client.lease.LeaseOptions;
import org.keelfs.client.lease.Leases;
import org.keelfs.client.meta.NamespaceClient;
import org.keelfs.client.namespace.CoveredNames;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.EntryName;
import org.keelfs.namespace.Modes;
import org.keelfs.wire.proto.MetadataProto.DirectoryEntry;
import org.keelfs.wire.proto.MetadataProto.ReadDirectoryReply;
import org.keelfs.wire.proto.MetadataProto.ReadDirectoryRequest;

/**
 * Lists directories, from the cache if it is complete and otherwise page by page from the metadata
 * server. A readdir cookie is the position of an entry, shifted past the cookies of "." and "..".
 * Positions are never reused, so a listing stays correct while entries are added and removed, and a
 * cookie remains valid in a new handle.
 */
public final class DirectoryOperations {
    private static final Name DOT = Name.of(".");
    private static final Name DOT_DOT = Name.of("..");

    /** Cookies 1 and 2 belong to "." and "..". */
    private static final int COOKIE_SHIFT = 2;

    /**
     * The number of entries per request. With attributes they take about 100 KiB, and less than a
     * millisecond of server time.
     */
    private static final int PAGE_ENTRIES = 512;

    /**
     * The maximum number of pages read when taking over a directory. The further entries of a
     * larger one are learned one by one.
     */
    private static final int LOAD_PAGES_MAX = 8;

    private final Leases leases;
    private final MetadataCache cache;

    private final NamespaceClient namespace;
    private final Handles handles;
    private final KernelNames kernelNames;
    private final MovedFiles moved;
    private final InodeReader reader;
    private final InodeAccess access;
    private final CoveredNames covered;

    public DirectoryOperations(
            Leases leases,
            MetadataCache cache,
            NamespaceClient namespace,
            Handles handles,
            KernelNames kernelNames,
            MovedFiles moved,
            InodeReader reader,
            InodeAccess access,
            CoveredNames covered) {
        this.covered = covered;
        this.leases = leases;
        this.cache = cache;

        this.namespace = namespace;
        this.handles = handles;
        this.kernelNames = kernelNames;
        this.moved = moved;
        this.reader = reader;
        this.access = access;
    }

    InodeAccess access() {
        return access;
    }

    public Opened open(Call call, InodeId inode) {
        if (!reader.permissions(call, inode).isDirectory()) {
            throw new FsException(Errno.ENOTDIR);
        }
        try (FileState state = access.lock(call, inode)) {
            // An open directory outlives its name, as a file does.
            state.onOpen(false, false);
            var handle =
                    new FileHandle(
                            inode,
                            call.job(),
                            FileHandle.DIRECTORY,
                            false,
                            state.errors.toldBefore());
            return new Opened(handles.add(handle), false, false, false);
        }
    }

    public void read(
            Call call, InodeId inode, long handle, long cookie, boolean plus, DirectorySink sink) {
        if (cookie < 1) {
            handles.endStream(handle);
            if (!sink.add(DOT, inode, FileType.DIRECTORY, 1, null)) {
                return;
            }
        }
        long position = Math.max(0, cookie - COOKIE_SHIFT);
        long end = streamEnd(call, inode, handle, position, plus);
        if (cookie < COOKIE_SHIFT) {
            InodeId parent = reader.knownParent(inode);
            InodeId shown = parent == null ? inode : parent;
            if (!sink.add(DOT_DOT, shown, FileType.DIRECTORY, COOKIE_SHIFT, null)) {
                return;
            }
        }
        while (position < end) {
            CachedDirectory cached = complete(inode);
            Listed next =
                    cached == null
                            ? firstAfter(page(call, inode, handle, position, plus), position)
                            : cached.after(position);
            if (next == null || next.child().position() > end || !add(inode, next, plus, sink)) {
                return;
            }
            position = next.child().position();
        }
    }

    /** Position of the last entry that the stream shows. */
    private long streamEnd(Call call, InodeId inode, long handle, long position, boolean plus) {
        Long known = handles.streamEnd(handle);
        if (known != null) {
            return known;
        }
        CachedDirectory cached = complete(inode);
        long end = cached == null ? -1 : cached.lastPosition();
        if (end < 0) {
            return page(call, inode, handle, position, plus).lastPosition();
        }
        handles.beginStream(handle, end);
        return end;
    }

    private @Nullable CachedDirectory complete(InodeId inode) {
        if (!leases.covers(inode, LeaseMode.READ)) {
            return null;
        }
        CachedDirectory cached = cache.directoryIfPresent(inode);
        return cached != null && cached.isComplete() ? cached : null;
    }

    private static @Nullable Listed firstAfter(DirectoryPage page, long position) {
        List<Listed> entries = page.entries();
        int from = 0;
        int to = entries.size();
        while (from < to) {
            int middle = (from + to) >>> 1;
            if (entries.get(middle).child().position() > position) {
                to = middle;
            } else {
                from = middle + 1;
            }
        }
        return from < entries.size() ? entries.get(from) : null;
    }

    /**
     * Adds one entry, with attributes only if the directory's lease covers it. An older page may
     * contain a removed entry, which the kernel must not cache as present.
     */
    private boolean add(InodeId directory, Listed listed, boolean plus, DirectorySink sink) {
        if (!sink.hasCapacity(listed.name())) {
            // Check for space first, because after knownEntry a recall waits for the kernel to get
            // the attributes.
            return false;
        }
        Child child = listed.child();
        Entry entry = plus ? knownEntry(directory, listed) : null;
        return sink.add(
                listed.name(), child.inode(), child.type(), child.position() + COOKIE_SHIFT, entry);
    }

    private @Nullable Entry knownEntry(InodeId directory, Listed listed) {
        if (!leases.covers(directory, LeaseMode.READ)) {
            return null;
        }
        CachedDirectory cached = cache.directoryIfPresent(directory);
        Child known = cached == null ? null : cached.find(listed.name());
        if (known == null || !known.inode().equals(listed.child().inode())) {
            return null;
        }
        Attributes attributes = reader.covered(known.inode());
        if (attributes == null) {
            return null;
        }
        moved.onTold(attributes.inode(), directory, listed.name());
        long nameValidNs = kernelNames.tell(directory, listed.name());
        return new Entry(attributes, nameValidNs, reader.validNs(attributes));
    }

    // ---- pages from the server ----

    private DirectoryPage page(Call call, InodeId inode, long handle, long position, boolean plus) {
        DirectoryPage kept = handles.page(handle);
        if (kept != null && kept.covers(position)) {
            return kept;
        }
        call.beforeWait(WaitRank.OTHER_MOUNT);
        DirectoryPage page = fetch(entriesBehind(inode, position).setAttributes(plus));
        handles.keepPage(handle, page);
        return page;
    }

    private static ReadDirectoryRequest.Builder entriesBehind(InodeId directory, long position) {
        return ReadDirectoryRequest.newBuilder()
                .setInode(directory.value())
                .setAfterPosition(position)
                .setLimit(PAGE_ENTRIES);
    }

    private DirectoryPage fetch(ReadDirectoryRequest.Builder request) {
        var inode = new InodeId(request.getInode());
        long position = request.getAfterPosition();
        CachedDirectory cached = cache.directory(inode);
        long ticket = cached.ticket();
        ReadDirectoryReply reply =
                namespace.readDirectory(request, r -> learn(inode, cached, ticket, position, r));
        if (reply.getErrno() != 0) {
            Errno errno = Errno.of(reply.getErrno());
            throw new FsException(errno == Errno.ENOENT ? Errno.ESTALE : errno);
        }
        List<Listed> listed =
                reply.getEntriesList().stream().map(DirectoryOperations::listed).toList();
        long last = reply.getNextPosition() - 1;
        return new DirectoryPage(position, listed, reply.getEnd(), last);
    }

    /** Caches those parts of a page that its leases cover. Runs on the event loop. */
    private void learn(
            InodeId directory,
            CachedDirectory cached,
            long ticket,
            long after,
            ReadDirectoryReply reply) {
        leases.onGrant(reply.getLease(), () -> learnNames(cached, ticket, after, reply));
        for (DirectoryEntry entry : reply.getEntriesList()) {
            var inode = new InodeId(entry.getInode());
            Name name = Name.of(entry.getName().toByteArray());
            learnInode(entry, () -> covered.learn(new EntryName(directory, name), inode));
            cache.sawAt(inode, directory, name);
        }
    }

    private static void learnNames(
            CachedDirectory cached, long ticket, long after, ReadDirectoryReply reply) {
        long last = after;
        for (DirectoryEntry entry : reply.getEntriesList()) {
            Listed listed = listed(entry);
            cached.learn(ticket, listed.name(), listed.child());
            last = entry.getPosition();
        }
        if (reply.getParent() != 0) {
            cached.learnParent(new InodeId(reply.getParent()));
        }
        cached.learnNextPosition(ticket, reply.getNextPosition());
        cached.learnListed(ticket, after, reply.getEnd() ? CachedDirectory.END : last);
    }

    /**
     * Caches the entries of a batch with their attributes, recalling leases from other mounts as
     * needed. Blocks.
     *
     * @param mode the lease mode for all entries except directories
     * @return the position of the last entry
     */
    long load(InodeId directory, Batch batch, LeaseMode mode) {
        return lastOf(
                entriesOf(directory, batch).setRecall(true).setWrite(mode == LeaseMode.WRITE));
    }

    /**
     * Caches the entries of a batch, and the attributes that no other mount is changing. Blocks.
     *
     * @return the position of the last entry
     */
    long list(InodeId directory, Batch batch) {
        return lastOf(entriesOf(directory, batch));
    }

    private static ReadDirectoryRequest.Builder entriesOf(InodeId directory, Batch batch) {
        return entriesBehind(directory, batch.after())
                .setLimit(batch.entries())
                .setAttributes(true);
    }

    private long lastOf(ReadDirectoryRequest.Builder request) {
        List<Listed> listed = fetch(request).entries();
        return listed.isEmpty() ? request.getAfterPosition() : listed.getLast().child().position();
    }

    /** Whether this mount can decide changes of the directory itself. */
    boolean isOwned(InodeId directory) {
        CachedDirectory cached = cache.directoryIfPresent(directory);
        CachedInode inode = cache.inode(directory);
        return cached != null
                && cached.nextPosition() > 0
                && inode != null
                && inode.xattrs() != null
                && leases.covers(directory, LeaseMode.WRITE);
    }

    /** Whether the server would refuse the WRITE lease of this directory. Never waits. */
    boolean isKnownRefused(Call call, InodeId directory) {
        return reader.isKnownRefused(call, directory, Modes.READ | Modes.WRITE | Modes.EXECUTE);
    }

    /**
     * Acquires the WRITE lease of a directory, and reads its ACLs and entries, or only the first
     * entries if it is large. Fails with EAGAIN if other mounts share the directory, and for a
     * {@code keelfs} command if one is building it.
     */
    void own(Call call, InodeId directory) {
        var options = LeaseOptions.unlessShared(call.job().canBeStopped());
        access.use(call, directory, LeaseMode.WRITE, false, options).close();
        var _ = reader.xattrs(call, directory);
        CachedDirectory cached = cache.directory(directory);
        boolean known = cached.knowsAbsences() && cached.nextPosition() > 0;
        long position = 0;
        for (int pages = 0; !known && pages < LOAD_PAGES_MAX; pages++) {
            DirectoryPage page = fetch(entriesBehind(directory, position));
            known = page.end();
            position = page.endsAt();
        }
    }

    private void learnInode(DirectoryEntry e, Runnable onLeased) {
        if (e.hasAttributes() && e.hasLease()) {
            reader.learn(
                    e.getLease(),
                    () ->
                            InodeReader.decode(
                                    e.getAttributes(),
                                    e.getXattrsList(),
                                    e.getXattrsComplete(),
                                    e.getSymlinkTarget()),
                    onLeased);
        }
    }

    private static Listed listed(DirectoryEntry e) {
        return new Listed(
                Name.of(e.getName().toByteArray()),
                new Child(
                        new InodeId(e.getInode()), FileType.ofMode(e.getType()), e.getPosition()));
    }
}
