package org.keelfs.client.vfs;

import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.base.WaitRank;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.Created;
import org.keelfs.client.api.Entry;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.api.Opened;
import org.keelfs.client.cache.CachedDirectory;
import org.keelfs.client.cache.CachedDirectory.Child;
import org.keelfs.client.cache.CachedInode;
import org.keelfs.client.cache.MetadataCache;
import org.keelfs.client.directory.DirectoryDelegation;
import org.keelfs.client.directory.DirectoryPrefetcher;
import org.keelfs.client.inode.FileState;
import org.keelfs.client.inode.FileStates;
import org.keelfs.client.inode.InodeAccess;
import org.keelfs.client.inode.InodeReader;
import org.keelfs.client.inode.InodeUse;
import org.keelfs.client.kernel.KernelNames;
import org.keelfs.client.kernel.MovedFiles;
import org.keelfs.client.lease.AwaitedUse;
import org.keelfs.client.lease.KernelCache;
import org.keelfs.client.lease.Leases;
import org.keelfs.client.meta.NamespaceClient;
import org.keelfs.client.namespace.CoveredNames;
import org.keelfs.client.namespace.NamespaceWriter;
import org.keelfs.client.quota.MountQuotas;
import org.keelfs.client.quota.Reservation;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.CommandOutcome;
import org.keelfs.namespace.CreateCommand;
import org.keelfs.namespace.EntryName;
import org.keelfs.namespace.IssuedCommand;
import org.keelfs.namespace.LinkCommand;
import org.keelfs.schema.InodeRow;
import org.keelfs.wire.AttributesCodec;
import org.keelfs.wire.proto.MetadataProto.CommandResult;
import org.keelfs.wire.proto.MetadataProto.LookupReply;
import org.keelfs.wire.proto.MetadataProto.SubmitReply;

/**
 * Implements lookup and all calls that create directory entries. Lookups are served from the cache
 * while a lease covers the directory. A creation is applied locally if this mount is building the
 * directory, and is otherwise sent to the server.
 */
final class NamespaceOperations {

    private static final Name DOT = Name.of(".");
    private static final Name DOT_DOT = Name.of("..");
    private static final Name DEFAULT_ACL = Name.of("system.posix_acl_default");

    private final Leases leases;
    private final NamespaceWriter writer;
    private final MetadataCache cache;
    private final FileStates states;
    private final InodeAccess access;
    private final MountQuotas quotas;
    private final NamespaceClient namespace;
    private final KernelNames kernelNames;
    private final MovedFiles moved;
    private final InodeReader reader;
    private final DirectoryPrefetcher ahead;
    private final OpenOperations files;
    private final DirectoryDelegation delegation;
    private final CoveredNames covered;
    private final KernelCache kernel;
    private final ClosedFiles closed;
    private final NumberedCreates numbered;

    NamespaceOperations(
            VfsParts parts,
            NamespaceClient namespace,
            KernelNames kernelNames,
            MovedFiles moved,
            DirectoryPrefetcher ahead,
            OpenOperations files,
            DirectoryDelegation delegation,
            KernelCache kernel) {
        this.closed = parts.closed();
        this.numbered = new NumberedCreates(parts);
        this.covered = parts.writer().names();
        this.kernel = kernel;
        this.leases = parts.leases();
        this.writer = parts.writer();
        this.cache = parts.cache();
        this.states = parts.states();
        this.access = parts.access();
        this.quotas = parts.quotas();
        this.namespace = namespace;
        this.kernelNames = kernelNames;
        this.moved = moved;
        this.reader = parts.reader();
        this.ahead = ahead;
        this.files = files;
        this.delegation = delegation;
    }

    // ---- lookup ----

    /** Looks up a name for the kernel, which may cache the result. */
    Entry lookup(Call call, InodeId parent, Name name) {
        if (name.equals(DOT) || name.equals(DOT_DOT)) {
            InodeId inode = name.equals(DOT) ? parent : parentOf(call, parent);
            Attributes attributes = reader.attributes(call, inode);
            if (attributes.linkCount() == 0) {
                // The kernel has a file handle (open_by_handle_at(2), NFS) of a removed file
                // that is not open here.
                throw new FsException(Errno.ESTALE);
            }
            return new Entry(attributes, 0, reader.validNs(attributes));
        }
        if (name.equals(Name.SNAPSHOTS)
                && parent.value() == namespace.session().volume().getRoot()) {
            cache.sawAt(parent.snapshotDirectory(), parent, name);
            return entry(parent, name, reader.attributes(call, parent.snapshotDirectory()));
        }

        finishDrop(call);
        ahead.beforeLookup(call, parent, name);
        Attributes found = find(call, parent, name, !kernel.obeysTimeouts());
        MovedFiles.ToldName other = moved.otherName(found.inode(), parent, name);
        boolean mayHaveMoved = other != null && !isKnownPresent(other);
        Entry alias = mayHaveMoved ? moved.answerInRename(call, found, parent, name) : null;
        if (other != null
                && mayHaveMoved
                && found.isDirectory()
                && !other.parent().equals(parent)) {
            moved.dropOldName(
                    call,
                    other,
                    new MovedFiles.ToldName(found.inode(), parent, name),
                    old -> isAbsent(call, old));
        }
        return alias != null ? alias : entry(parent, name, found);
    }

    /** See {@link MovedFiles#finishDrop}. */
    void finishDrop(Call call) {
        moved.finishDrop(call, old -> isAbsent(call, old));
    }

    private boolean isAbsent(Call call, MovedFiles.ToldName link) {
        try {
            var _ = find(call, link.parent(), link.name(), false);
            return false;
        } catch (FsException e) {
            return e.errno() == Errno.ENOENT || e.errno() == Errno.ESTALE;
        }
    }

    private boolean isKnownPresent(MovedFiles.ToldName link) {
        Child child = cachedChild(link.parent(), link.name());
        return child != null && child.inode().equals(link.inode());
    }

    /**
     * Records that a rename on this mount has given the inode this name, in the kernel's cache too.
     */
    void onRenamed(InodeId inode, InodeId parent, Name name) {
        moved.onTold(inode, parent, name);
    }

    /** The inode that has this name, or ENOENT. */
    Attributes find(Call call, InodeId parent, Name name) {
        return find(call, parent, name, true);
    }

    /**
     * @param needsTimes whether the times and the counts of an inode in a shared mode must be
     *     current. If they are not, {@link InodeReader#validNs} is 0
     */
    private Attributes find(Call call, InodeId parent, Name name, boolean needsTimes) {
        checkLength(name);
        Child child = cachedChild(parent, name);
        if (child != null && CachedDirectory.isAbsence(child)) {
            throw new FsException(Errno.ENOENT);
        }
        InodeId known = child != null ? child.inode() : covered.find(new EntryName(parent, name));
        if (known != null) {
            cache.sawAt(known, parent, name);
            if (!needsTimes && reader.shared().cached(known) instanceof CachedInode shared) {
                return shared.attributes();
            }
            ahead.beforeAttributes(call, known);
            return reader.attributes(call, known);
        }
        call.beforeWait(WaitRank.OTHER_MOUNT);
        long disowned = states.disowned();
        // No queued command can change an entry of a shared directory, only the inode behind it.
        boolean overtakes = !writer.isIdle() && leases.isSharedDirectory(parent);
        Attributes found = ask(parent, name, !overtakes);
        Attributes seen = reader.overlay(found);
        // Rereads the attributes if a file was disowned in the meantime, as InodeReader.attributes
        // does. Here the inode was not known before the request.
        return !overtakes && disowned == states.disowned()
                ? seen
                : reader.attributes(call, found.inode());
    }

    /** Whether a lease covers the absence of this name. */
    boolean isKnownAbsent(InodeId parent, Name name) {
        Child child = cachedChild(parent, name);
        return child != null && CachedDirectory.isAbsence(child);
    }

    private @Nullable Child cachedChild(InodeId parent, Name name) {
        if (!leases.covers(parent, LeaseMode.READ)) {
            return null;
        }
        CachedDirectory directory = cache.directoryIfPresent(parent);
        return directory == null ? null : directory.find(name);
    }

    /** Looks up a name at the server, and caches as much as the granted leases allow. */
    private Attributes ask(InodeId parent, Name name, boolean settles) {
        CachedDirectory directory = cache.directory(parent);
        long ticket = directory.ticket();
        LookupReply reply =
                namespace.lookup(
                        parent,
                        name,
                        leases.lookupLayouts().areWanted(),
                        settles,
                        r -> learn(directory, ticket, new EntryName(parent, name), r));
        if (reply.getErrno() != 0) {
            throw new FsException(Errno.of(reply.getErrno()));
        }
        Attributes attributes = AttributesCodec.decode(reply.getInode());
        cache.sawAt(attributes.inode(), parent, name);
        return attributes;
    }

    private void learn(CachedDirectory directory, long ticket, EntryName entry, LookupReply reply) {
        Name name = entry.name();
        if (reply.getErrno() == Errno.ENOENT.number()) {
            leases.onGrant(reply.getParentLease(), () -> directory.learnAbsence(ticket, name));
            covered.learnAbsence(entry);
        }
        if (reply.getErrno() != 0) {
            return;
        }
        CachedInode fetched =
                InodeReader.decode(
                        reply.getInode(),
                        reply.getXattrsList(),
                        reply.getXattrsComplete(),
                        reply.getSymlinkTarget());
        var child =
                new Child(
                        fetched.attributes().inode(),
                        fetched.attributes().type(),
                        reply.getPosition());
        leases.onGrant(reply.getParentLease(), () -> directory.learn(ticket, name, child));
        covered.forget(entry);
        reader.learn(reply.getLease(), () -> fetched, () -> covered.learn(entry, child.inode()));
        if (fetched.attributes().isRegular() && fetched.attributes().size() > 0) {
            leases.lookupLayouts()
                    .onLookup(
                            child.inode(),
                            reply.hasLayout() ? reply.getLayout() : null,
                            leases.watchGrant(reply.getLease()),
                            System.nanoTime());
        }
    }

    private InodeId parentOf(Call call, InodeId directory) {
        InodeId known = reader.knownParent(directory);
        if (known != null) {
            return known;
        }
        call.beforeWait(WaitRank.OTHER_MOUNT);
        LookupReply reply = namespace.lookup(directory, DOT_DOT, false, true, _ -> {});
        if (reply.getErrno() != 0) {
            throw new FsException(Errno.of(reply.getErrno()));
        }
        return new InodeId(reply.getInode().getInode());
    }

    private Entry entry(InodeId parent, Name name, Attributes attributes) {
        moved.onTold(attributes.inode(), parent, name);
        long nameValidNs = kernelNames.tell(parent, name);
        return new Entry(attributes, nameValidNs, reader.validNs(attributes));
    }

    /**
     * Checks a name against the length limit of a message. Adapters and commands check the volume's
     * own limit.
     */
    static void checkLength(Name name) {
        if (name.length() > Name.ENCRYPTED_BYTES_MAX) {
            throw new FsException(Errno.ENAMETOOLONG);
        }
        if (name.length() == 0) {
            throw new FsException(Errno.ENOENT);
        }
    }

    // ---- creating directory entries ----

    Entry make(Call call, InodeId parent, Name name, int mode, int rdev, byte @Nullable [] target) {
        try (var use = new AwaitedUse()) {
            Attributes made =
                    quotas.create(
                            call,
                            parent,
                            () -> create(call, parent, name, mode, rdev, target, false, use));
            if (made.isDirectory()) {
                delegation.expectChanges(made.inode());
            }
            return entry(parent, name, reader.overlay(made));
        }
    }

    /**
     * @param isForWriting whether the caller opens the new file for writing
     * @param use starts when the lease on the new inode is granted
     */
    private Attributes create(
            Call call,
            InodeId parent,
            Name name,
            int mode,
            int rdev,
            byte @Nullable [] target,
            boolean isForWriting,
            AwaitedUse use) {
        checkLength(name);
        byte[] link = target == null ? InodeRow.NO_TARGET : target;
        FsException.require(
                link.length <= CreateCommand.ENCRYPTED_TARGET_BYTES_MAX,
                Errno.ENAMETOOLONG,
                "the target of a symlink is too long");
        // A file that close(2) stores needs no mark, which would hide it after a power failure.
        boolean builds =
                (mode & ~0xFFF) == FileType.DIRECTORY.modeBits()
                        ? call.job().canBeStopped() && writer.isEnabled()
                        : !writer.reliesOnClose();
        var create =
                new CreateCommand(
                        parent, name, mode, call.umask(), rdev, link, false, true, 0, builds);
        IssuedCommand command = writer.issue(call.caller(), create);
        try (CoveredNames.PendingChange entry = covered.beginChange(command.command())) {
            CommandOutcome local = null;
            if (isForWriting
                    ? delegation.beforeNewFile(call, parent)
                    : delegation.beforeChange(call, parent, parent)) {
                closed.beforeQueueing(call, null);
                local = writer.tryLocal(call.job(), List.of(command), use);
            }
            if (local != null) {
                return own(local.inodeOrThrow());
            }
            call.beforeWait(WaitRank.OTHER_MOUNT);
            closed.beforeCommit(call, null);
            NumberedCreates.Submission submission =
                    (sent, onLeased) ->
                            createAtServer(
                                    call,
                                    new IssuedCommand(command.caller(), command.timeNs(), sent),
                                    target,
                                    use,
                                    inode -> {
                                        entry.onCreated(inode);
                                        onLeased.run();
                                    });
            return isForWriting
                    ? numbered.create(create, submission)
                    : submission.submit(create, () -> {});
        }
    }

    private Attributes createAtServer(
            Call call,
            IssuedCommand command,
            byte @Nullable [] target,
            AwaitedUse use,
            Consumer<InodeId> onLeased) {
        InodeId parent = command.command().changedEntries().getFirst().directory();
        Name name = command.command().changedEntries().getFirst().name();
        Map<Name, byte[]> xattrs = xattrsOfNew(parent);
        try (DirectoryChange change = beginChange(parent)) {
            CommandOutcome done =
                    change.submit(
                            call.job(),
                            List.of(command),
                            reply ->
                                    learnCreated(
                                            reply.getResults(0),
                                            parent,
                                            xattrs,
                                            target,
                                            use,
                                            onLeased));
            Attributes attributes = done.inodeOrThrow();
            cache.sawAt(attributes.inode(), parent, name);
            change.put(
                    name, new Child(attributes.inode(), attributes.type(), done.entryPosition()));
            return attributes;
        }
    }

    /**
     * Takes ownership of a locally created file. No other mount knows the inode yet, so this one
     * has all of its state.
     */
    private Attributes own(Attributes made) {
        if (made.isRegular()) {
            try (FileState state = access.lock(made.inode())) {
                state.ownMade(made);
            }
        }
        return made;
    }

    /**
     * Caches an inode that the server has created and granted a lease on. Runs on the event loop.
     */
    private void learnCreated(
            CommandResult result,
            InodeId parent,
            @Nullable Map<Name, byte[]> xattrs,
            byte @Nullable [] target,
            AwaitedUse use,
            Consumer<InodeId> onLeased) {
        if (result.getBuilds()) {
            writer.constructions().begin(new InodeId(result.getInode().getInode()));
        }
        Runnable learn =
                () -> {
                    Attributes attributes = AttributesCodec.decode(result.getInode());
                    reader.keep(
                            result.getLease(),
                            new CachedInode(
                                    attributes, result.getNoXattrs() ? Map.of() : xattrs, target));
                    if (attributes.isDirectory()) {
                        cache.learnNewDirectory(attributes.inode(), parent);
                    }
                    onLeased.accept(attributes.inode());
                };
        leases.onGrant(result.getLease(), learn, LeaseMode.READ, use);
    }

    /**
     * Returns the xattrs of a new inode: empty if the parent is known to have no default ACL to
     * inherit, otherwise null for unknown.
     */
    private @Nullable Map<Name, byte[]> xattrsOfNew(InodeId parent) {
        CachedInode known = reader.cached(parent);
        Map<Name, byte[]> xattrs = known == null ? null : known.xattrs();
        return xattrs == null || xattrs.containsKey(DEFAULT_ACL) ? null : Map.of();
    }

    Created createOpen(Call call, InodeId parent, Name name, int mode, int flags) {
        while (true) {
            if (tryCreateOpen(call, parent, name, mode, flags) instanceof Created created) {
                return created;
            }
        }
    }

    /**
     * Creates and opens a file. Returns null if another mount has created the name and removed it
     * again, so that the caller must retry.
     */
    private @Nullable Created tryCreateOpen(
            Call call, InodeId parent, Name name, int mode, int flags) {
        int fileMode = FileType.REGULAR.modeBits() | (mode & 0xFFF);
        try (var use = new AwaitedUse()) {
            Attributes attributes =
                    quotas.create(
                            call,
                            parent,
                            () ->
                                    create(
                                            call,
                                            parent,
                                            name,
                                            fileMode,
                                            0,
                                            null,
                                            OpenFlags.writes(flags),
                                            use));
            return new Created(
                    entry(parent, name, attributes), openNew(call, attributes.inode(), flags, use));
        } catch (FsException e) {
            if (e.errno() == Errno.EEXIST && (flags & OpenFlags.EXCLUSIVE) == 0) {
                return openExisting(call, parent, name, flags);
            }
            throw e;
        }
    }

    /**
     * Opens a new file. The lease stays in use until the handle exists, so that a recall waits and
     * then pins the file. Without the pin, another mount could remove the file first, and the
     * kernel would get ESTALE and create it again.
     */
    private Opened openNew(Call call, InodeId inode, int flags, AwaitedUse awaited) {
        try (InodeUse use = access.take(inode, awaited)) {
            if (use == null) {
                return files.open(call, inode, flags);
            }
            try (FileState state = access.lock(inode)) {
                return files.addHandle(call, state, flags, false);
            }
        }
    }

    /**
     * Opens the file that another mount created after the kernel had looked up the name (O_CREAT
     * without O_EXCL).
     */
    private @Nullable Created openExisting(Call call, InodeId parent, Name name, int flags) {
        Entry found;
        try {
            found = lookup(call, parent, name);
        } catch (FsException e) {
            if (e.errno() != Errno.ENOENT && e.errno() != Errno.ESTALE) {
                throw e;
            }
            return null;
        }
        if (!found.attributes().isRegular() || !files.mayOpen(call, found.attributes(), flags)) {
            // The kernel looks up the name again, and checks type and permissions itself.
            FsException.require(!kernelNames.mayAskToRepeat(call), Errno.ESTALE, "the name exists");
            throw new FsException(
                    switch (found.attributes().type()) {
                        case REGULAR -> Errno.EACCES;
                        case DIRECTORY -> Errno.EISDIR;
                        default -> Errno.EEXIST;
                    });
        }
        return new Created(found, files.openFound(call, found.attributes().inode(), flags));
    }

    /**
     * Creates and opens a file without a name. The server pins the new file, and only its reply
     * identifies the inode, so the call continues even after the application is killed or has timed
     * out. The adapter then closes the handle, which releases the pin. A caller that cannot be
     * given an early reply, such as {@code keelfs put}, must not wait indefinitely; its pin is
     * released with its session.
     */
    Created createUnnamed(Call call, InodeId parent, int mode, int flags) {
        call.beforeWait(WaitRank.OTHER_MOUNT);
        int fileMode = FileType.REGULAR.modeBits() | (mode & 0xFFF);
        var create =
                new CreateCommand(
                        parent,
                        Name.of(""),
                        fileMode,
                        call.umask(),
                        0,
                        InodeRow.NO_TARGET,
                        true,
                        true,
                        0);
        try (Reservation reservation = quotas.newInode(call, parent);
                var use = new AwaitedUse()) {
            List<IssuedCommand> commands = List.of(writer.issue(call.caller(), create));
            Consumer<SubmitReply> learn =
                    reply -> learnCreated(reply.getResults(0), parent, null, null, use, _ -> {});
            List<CommandOutcome> outcomes =
                    Call.EARLY_ANSWER.isBound()
                            ? writer.submitUninterruptibly(
                                    call.job(), commands, Call::answerEarly, learn)
                            : writer.submit(call.job(), commands, learn);
            Attributes attributes = outcomes.getFirst().orThrow().inodeOrThrow();
            reservation.use();
            try (FileState state = access.lock(attributes.inode())) {
                state.handles.pinned(true);
                return new Created(
                        new Entry(attributes, 0, 0), files.addHandle(call, state, flags, false));
            }
        }
    }

    Entry link(Call call, InodeId inode, InodeId parent, Name name) {
        try (Reservation forName = quotas.newName(call, inode);
                Reservation reservation = quotas.link(call, inode, parent);
                CoveredNames.PendingChange _ =
                        covered.beginChange(new LinkCommand(inode, parent, name))) {
            Entry linked = addName(call, inode, parent, name, reservation.needsServer());
            forName.use();
            reservation.use();
            return linked;
        }
    }

    private Entry addName(
            Call call, InodeId inode, InodeId parent, Name name, boolean needsServer) {
        checkLength(name);
        IssuedCommand command = writer.issue(call.caller(), new LinkCommand(inode, parent, name));
        boolean mayDecide = !needsServer && delegation.beforeChange(call, parent, parent);
        if (mayDecide && leases.covers(parent, LeaseMode.WRITE)) {
            ahead.beforeChange(call, inode);
        }
        if (mayDecide) {
            closed.beforeQueueing(call, null);
        }
        CommandOutcome local = mayDecide ? writer.tryLocal(call.job(), command) : null;
        if (local != null) {
            return entry(parent, name, reader.overlay(local.inodeOrThrow()));
        }
        call.beforeWait(WaitRank.OTHER_MOUNT);
        closed.beforeMove(call, inode);
        closed.beforeCommit(call, null);
        try (DirectoryChange change = beginChange(parent, inode)) {
            CommandOutcome done =
                    change.submit(call.job(), List.of(command.checkingQuota(needsServer)));
            Attributes attributes = done.inodeOrThrow();
            change.put(name, new Child(inode, attributes.type(), done.entryPosition()));
            return entry(parent, name, reader.overlay(attributes));
        }
    }

    /** Begins a change that the server decides. */
    DirectoryChange beginChange(InodeId directory, InodeId... others) {
        return new DirectoryChange(leases, writer, cache, directory, others);
    }
}
