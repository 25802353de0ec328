package org.keelfs.metadata.service;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Clock;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.lease.LeaseMode;
import org.keelfs.metadata.access.SessionPermissions;
import org.keelfs.metadata.access.SessionPermissions.Use;
import org.keelfs.metadata.layout.Layouts;
import org.keelfs.metadata.lease.LeaseDriver;
import org.keelfs.metadata.lease.Neighbours;
import org.keelfs.metadata.lease.table.LeaseNeed;
import org.keelfs.metadata.lease.table.LeaseState;
import org.keelfs.metadata.log.CallReplies;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.restore.LogMarks;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.model.Attributes;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.ConstructionRules;
import org.keelfs.namespace.EntryName;
import org.keelfs.namespace.InodeEdit;
import org.keelfs.namespace.Modes;
import org.keelfs.namespace.NamespaceReads;
import org.keelfs.namespace.SectorCount;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.schema.ConstructionMark;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.Tables;
import org.keelfs.schema.XattrRow;
import org.keelfs.wire.AttributesCodec;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseReply;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseRequest;
import org.keelfs.wire.proto.MetadataProto.AcquireLeasesReply;
import org.keelfs.wire.proto.MetadataProto.AcquireLeasesRequest;
import org.keelfs.wire.proto.MetadataProto.Attr;
import org.keelfs.wire.proto.MetadataProto.DirectoryEntry;
import org.keelfs.wire.proto.MetadataProto.GetInodeReply;
import org.keelfs.wire.proto.MetadataProto.GetInodeRequest;
import org.keelfs.wire.proto.MetadataProto.KeptLease;
import org.keelfs.wire.proto.MetadataProto.Layout;
import org.keelfs.wire.proto.MetadataProto.LayoutReply;
import org.keelfs.wire.proto.MetadataProto.LeaseGrant;
import org.keelfs.wire.proto.MetadataProto.LookupReply;
import org.keelfs.wire.proto.MetadataProto.LookupRequest;
import org.keelfs.wire.proto.MetadataProto.ReadDirectoryReply;
import org.keelfs.wire.proto.MetadataProto.ReadDirectoryRequest;
import org.keelfs.wire.proto.MetadataProto.ReclaimLeasesReply;
import org.keelfs.wire.proto.MetadataProto.ReclaimLeasesRequest;
import org.keelfs.wire.proto.MetadataProto.ReclaimedLease;

/**
 * Serves the requests that read the namespace, and grants the leases under which a mount may cache
 * the results. The lease is granted before the rows are read, so that the result stays valid for as
 * long as the mount holds the lease. File modes can change while a request waits for a lease, so
 * permissions are checked both before and after the wait. Confined to the service's executor.
 */
public final class ReadService {
    /** How long a request for many leases waits for busy files. */
    private static final long BATCH_NS = 1_000_000_000L;

    private final MetadataLog log;
    private final Executor executor;
    private final Clock clock;
    private final LeaseDriver leases;
    private final Neighbours neighbours;
    private final SessionGate gate;
    private final Layouts layouts;
    private final LogMarks marks;

    public ReadService(
            ServiceContext context,
            LeaseDriver leases,
            Neighbours neighbours,
            SessionGate gate,
            Layouts layouts,
            LogMarks marks) {
        this.marks = marks;
        this.layouts = layouts;
        this.gate = gate;
        this.neighbours = neighbours;
        this.log = context.log();
        this.executor = context.executor();
        this.clock = context.clock();
        this.leases = leases;
    }

    /**
     * An inode with everything that a holder of READ may cache.
     *
     * @param sectors the count of allocated sectors to show
     * @param barring the mark that keeps the session from opening the file, or null. The session is
     *     then told of no lease, so that it cannot open the file from its cache
     */
    private record Shown(
            InodeRow row,
            long sectors,
            List<XattrRow> xattrs,
            boolean writable,
            @Nullable ConstructionMark barring) {
        /** The attributes, with a count of sectors that is never too low. */
        Attributes attributes() {
            return row.attributes().withSize(row.attributes().size(), sectors);
        }

        /**
         * No mount needs the estimate of a file that cannot change. A barred file is never shown as
         * empty, because a backup would not open it, and so miss the error.
         */
        Attr encoded() {
            if (barring != null && row.attributes().size() == 0) {
                return AttributesCodec.encode(row.attributes().withSize(1, sectors), sectors);
            }
            return AttributesCodec.encode(
                    row.id().isInSnapshot() ? attributes() : row.attributes(), sectors);
        }

        static Shown of(Tables tables, Session session, InodeRow row) {
            return new Shown(
                    row,
                    SectorCount.shown(tables, row),
                    SessionPermissions.xattrs(tables, session.privileges(), row),
                    SessionPermissions.allows(tables, session.privileges(), row, Use.WRITE),
                    ConstructionRules.barringOpen(tables, row, session.id()));
        }
    }

    private LeaseDriver.Waiter waiter(RpcRequest rpc, Consumer<List<LeaseState>> next) {
        return new LeaseDriver.CallWaiter() {
            @Override
            public void granted(long token, List<LeaseState> states) {
                guarded(rpc, () -> next.accept(states));
            }

            @Override
            public void refused() {
                rpc.fail(RpcStatus.SESSION_GONE, "the session is over");
            }

            @Override
            public RpcRequest call() {
                return rpc;
            }
        };
    }

    private static void guarded(RpcRequest rpc, Runnable step) {
        try {
            step.run();
        } catch (RuntimeException e) {
            CallReplies.fail(rpc, e);
        }
    }

    private boolean exists(Session session, InodeId id) {
        InodeRow row = log.read(tables -> tables.inode(id));
        return row != null && row.volume() == session.volume();
    }

    /**
     * Sends a reply that no lease covers, once everything that it reveals is durable. A reply that
     * grants a lease must not be delayed like this, because the recall of that lease could overtake
     * it.
     */
    private void replyUnleased(RpcRequest rpc, MessageLite reply) {
        CallReplies.send(rpc, log.syncRead().thenApply(_ -> reply));
    }

    private void reply(RpcRequest rpc, LeaseState lease, MessageLite reply) {
        if (lease.mode() == LeaseMode.NONE) {
            replyUnleased(rpc, reply);
        } else {
            rpc.reply(reply);
        }
    }

    /**
     * Sends a reply with contents that may have changed without a recall, because their lease has a
     * shared mode. It waits until they are durable.
     *
     * @param reply builds the reply in the task that sends it. A grant from an earlier task must
     *     pass through {@link #ifCurrent}
     */
    private void replyWhenDurable(RpcRequest rpc, Supplier<MessageLite> reply) {
        CallReplies.send(rpc, log.syncRead().thenApplyAsync(_ -> reply.get(), executor));
    }

    /** Returns the grant, or none if its recall may already have been sent. */
    private LeaseGrant ifCurrent(Session session, LeaseGrant grant) {
        var inode = new InodeId(grant.getInode());
        return leases.table().isCurrent(session.id(), inode, grant.getGeneration())
                ? grant
                : Wire.encode(LeaseState.none(inode));
    }

    /** The mode in which a session that reads this inode gets its lease. */
    private LeaseMode modeToRead(Session session, InodeId id) {
        boolean isShared = leases.sharedDirectories().onUse(session.id(), id);
        // A refused command counts as a change too, and may have named a file as its directory.
        boolean grants =
                isShared
                        && log.read(
                                tables ->
                                        tables.inode(id) instanceof InodeRow row
                                                && row.isDirectory());
        return grants ? LeaseMode.PERMISSIONS : LeaseMode.READ;
    }

    /** Whether mounts write this file directly. Reading its attributes does not disturb them. */
    private boolean isDirect(InodeId id) {
        return leases.table().directHolders(id) > 0;
    }

    /**
     * The attributes to show. The holders of DIRECT report their writes late, so such a file may
     * have been modified at this very moment.
     */
    private Attr attributes(Shown inode) {
        if (!isDirect(inode.row().id())) {
            return inode.encoded();
        }
        Attributes shown = inode.attributes();
        long nowNs = clock.wallNs();
        shown = shown.withTimes(shown.atimeNs(), nowNs, Math.max(nowNs, shown.ctimeNs()));
        return AttributesCodec.encode(shown);
    }

    // ---- LOOKUP ----

    void lookup(RpcRequest rpc, Session session, LookupRequest request) {
        leases.requireCapacity();
        InodeId parent = new InodeId(request.getParent());
        Errno refused = gate.refusal(session, parent, Use.SEARCH);
        if (refused != null) {
            replyUnleased(rpc, LookupReply.newBuilder().setErrno(refused.number()).build());
            return;
        }
        leases.request(
                session.id(),
                List.of(LeaseNeed.of(parent, modeToRead(session, parent))),
                waiter(rpc, _ -> lookupUnderLease(rpc, session, request)));
    }

    private void lookupUnderLease(RpcRequest rpc, Session session, LookupRequest request) {
        Shown found = found(rpc, session, request);
        if (found == null) {
            return;
        }
        neighbours.onShown(new InodeId(request.getParent()), entry(request));
        InodeId id = found.row().id();
        LeaseMode mode = modeToRead(session, id);
        LeaseState lease =
                isDirect(id) ? LeaseState.none(id) : leases.tryGrant(session.id(), id, mode);
        if (lease != null) {
            replyFound(rpc, session, request, found, lease);
            return;
        }
        // Another mount is writing the file. Wait for the lease, then repeat the lookup, because
        // the name may refer to another inode by then.
        leases.request(
                session.id(),
                List.of(LeaseNeed.of(id, mode)),
                waiter(rpc, states -> lookupAgain(rpc, session, request, states.getFirst())));
    }

    private void lookupAgain(
            RpcRequest rpc, Session session, LookupRequest request, LeaseState lease) {
        Shown found = found(rpc, session, request);
        if (found == null) {
            return;
        }
        if (found.row().id().equals(lease.inode())) {
            replyFound(rpc, session, request, found, lease);
        } else {
            lookup(rpc, session, request);
        }
    }

    private void replyFound(
            RpcRequest rpc, Session session, LookupRequest request, Shown found, LeaseState lease) {
        LookupReply reply = lookupReply(session, request, found, lease);
        if (lease.mode().covers(LeaseMode.READ)) {
            rpc.reply(reply);
            return;
        }
        replyWhenDurable(
                rpc,
                () ->
                        reply.toBuilder()
                                .setLease(ifCurrent(session, reply.getLease()))
                                .setParentLease(ifCurrent(session, reply.getParentLease()))
                                .build());
    }

    /**
     * Returns the inode that the name refers to. If the lookup fails, replies to the request with
     * the error and returns null. Also returns null if the lookup has to wait for a command on its
     * name, and begins again after that.
     */
    private @Nullable Shown found(RpcRequest rpc, Session session, LookupRequest request) {
        LeaseState parent = leases.held(session.id(), new InodeId(request.getParent()));
        var name = new EntryName(parent.inode(), Name.of(request.getName().toByteArray()));
        Runnable again = () -> guarded(rpc, () -> lookup(rpc, session, request));
        if (!parent.mode().covers(LeaseMode.READ) && leases.unsyncedNames().waits(name, again)) {
            return null;
        }
        try {
            return log.read(tables -> find(tables, session, request));
        } catch (FsException e) {
            reply(
                    rpc,
                    parent,
                    LookupReply.newBuilder()
                            .setErrno(e.errno().number())
                            .setParentLease(parentGrant(session, parent))
                            .build());
            return null;
        }
    }

    private @Nullable EntryRow entry(LookupRequest request) {
        Name name = Name.of(request.getName().toByteArray());
        return log.read(tables -> tables.entry(new InodeId(request.getParent()), name));
    }

    private static Shown find(Tables tables, Session session, LookupRequest request) {
        var _ = directory(tables, session, new InodeId(request.getParent()), Use.SEARCH);
        return Shown.of(
                tables,
                session,
                NamespaceReads.lookup(
                        tables,
                        session.volume(),
                        new InodeId(request.getParent()),
                        Name.of(request.getName().toByteArray()),
                        AttributesCodec.decode(request.getCaller())));
    }

    private static InodeRow directory(Tables tables, Session session, InodeId id, Use use) {
        InodeRow row = NamespaceReads.directory(tables, session.volume(), id);
        FsException.require(
                SessionPermissions.allows(tables, session.privileges(), row, use),
                Errno.EACCES,
                "the mode has changed");
        return row;
    }

    private LeaseGrant parentGrant(Session session, LeaseState lease) {
        boolean writable =
                lease.mode() != LeaseMode.WRITE
                        || !session.privileges().isUnprivileged()
                        || !gate.allowed(session, List.of(lease.inode()), Use.WRITE).isEmpty();
        return Wire.encode(lease, 0, writable);
    }

    private LookupReply lookupReply(
            Session session, LookupRequest request, Shown found, LeaseState lease) {
        EntryRow entry = entry(request);
        var reply = LookupReply.newBuilder();
        if (request.getLayout()
                && lease.mode() != LeaseMode.NONE
                && found.row().attributes().isRegular()
                && layouts.withGrant(asker(session), lease.inode()) instanceof Layout layout) {
            reply.setLayout(layout);
        }
        return reply.setPosition(entry == null ? 0 : entry.position())
                .setInode(attributes(found))
                .setLease(grant(lease, found))
                .setParentLease(
                        parentGrant(
                                session,
                                leases.held(session.id(), new InodeId(request.getParent()))))
                .addAllXattrs(Wire.encode(found.xattrs()))
                .setXattrsComplete(true)
                .setSymlinkTarget(ByteString.copyFrom(found.row().target()))
                .build();
    }

    static Layouts.Asker asker(Session session) {
        return new Layouts.Asker(
                session.id(), session.volume(), session.subject(), session.privileges());
    }

    // ---- GET_INODE, ACQUIRE_LEASE, ACQUIRE_LEASES ----

    void getInode(RpcRequest rpc, Session session, GetInodeRequest request) {
        InodeId id = new InodeId(request.getInode());
        if (leases.held(session.id(), id).mode() == LeaseMode.NONE) {
            // Only a new lease needs space in the lease table. A holder adds none, and may need
            // this reply before it can return one.
            leases.requireCapacity();
        }
        Errno refused = gate.refusal(session, id, Use.STAT);
        if (refused != null) {
            replyUnleased(rpc, GetInodeReply.newBuilder().setErrno(refused.number()).build());
            return;
        }
        if (isDirect(id)) {
            replyUnleased(rpc, inodeReply(session, LeaseState.none(id)));
            return;
        }
        leases.request(
                session.id(),
                List.of(LeaseNeed.of(id, modeToRead(session, id))),
                waiter(rpc, states -> replyInode(rpc, session, states.getFirst())));
    }

    private void replyInode(RpcRequest rpc, Session session, LeaseState lease) {
        GetInodeReply reply = inodeReply(session, lease);
        if (lease.mode().isShared()) {
            replyWhenDurable(
                    rpc,
                    () -> reply.toBuilder().setLease(ifCurrent(session, reply.getLease())).build());
        } else {
            rpc.reply(reply);
        }
    }

    private GetInodeReply inodeReply(Session session, LeaseState lease) {
        Shown shown = readUnderLease(session, lease);
        if (shown == null) {
            return GetInodeReply.newBuilder().setErrno(Errno.ESTALE.number()).build();
        }
        return GetInodeReply.newBuilder()
                .setInode(attributes(shown))
                .setLease(grant(lease, shown))
                .addAllXattrs(Wire.encode(shown.xattrs()))
                .setXattrsComplete(true)
                .setSymlinkTarget(ByteString.copyFrom(shown.row().target()))
                .build();
    }

    /**
     * The inode, or null when it was removed during the wait for its lease. The lease is then
     * dropped.
     */
    private @Nullable Shown readUnderLease(Session session, LeaseState lease) {
        Shown shown =
                log.read(
                        tables -> {
                            InodeRow row = tables.inode(lease.inode());
                            return row == null ? null : Shown.of(tables, session, row);
                        });
        if (shown == null) {
            dropIfGone(session, lease);
        }
        return shown;
    }

    void acquire(RpcRequest rpc, Session session, AcquireLeaseRequest request) {
        leases.requireCapacity();
        InodeId id = new InodeId(request.getInode());
        LeaseMode mode = Wire.decode(request.getMode());
        Errno refused = gate.refusal(session, id, mode == LeaseMode.WRITE ? Use.WRITE : Use.STAT);
        if (refused != null) {
            replyUnleased(rpc, refusedLease(refused));
            return;
        }
        if (mode == LeaseMode.NONE) {
            LeaseState held = leases.held(session.id(), id);
            LeaseState shown = held.mode().isShared() ? LeaseState.none(id) : held;
            reply(rpc, shown, acquireReply(session, shown, mode));
        } else if (mode == LeaseMode.DIRECT || choosesDirect(session, id, request)) {
            acquireDirect(rpc, session, request);
        } else if (mode == LeaseMode.WRITE && isRefusedDirectory(session, id, request)) {
            rpc.reply(refusedLease(Errno.EAGAIN));
        } else {
            leases.directFiles().onOtherMode(id);
            leases.request(
                    session.id(),
                    List.of(mode == LeaseMode.WRITE ? LeaseNeed.write(id) : LeaseNeed.read(id)),
                    waiter(rpc, states -> replyAcquired(rpc, session, request, states.getFirst())));
        }
    }

    /** Sends a grant. With a layout, the grant and its recalls wait for the layout's log record. */
    private void replyAcquired(
            RpcRequest rpc, Session session, AcquireLeaseRequest request, LeaseState lease) {
        AcquireLeaseReply plain = acquireReply(session, lease, Wire.decode(request.getMode()));
        CompletableFuture<LayoutReply> layout =
                request.getLayout()
                                && Wire.decode(plain.getLease().getMode()) == LeaseMode.WRITE
                                && marks.hasHeardMost()
                                && !leases.isWithholding(session.id(), lease.inode())
                        ? layouts.takeOver(asker(session), lease.inode())
                        : null;
        if (layout == null) {
            rpc.reply(plain);
            return;
        }
        Runnable release = leases.withholdRecalls(session.id(), lease.inode());
        var _ =
                layout.whenCompleteAsync(
                        (made, _) -> {
                            guarded(rpc, () -> rpc.reply(lateGrant(session, lease, made)));
                            release.run();
                        },
                        executor);
    }

    /**
     * Describes a lease that was granted in an earlier task. The session may have learned of it
     * from another reply, and may have changed the file or returned the lease since.
     */
    private AcquireLeaseReply lateGrant(
            Session session, LeaseState granted, @Nullable LayoutReply made) {
        LeaseState lease = leases.held(session.id(), granted.inode());
        if (!leases.table().isActive(session.id())
                || lease.mode() != LeaseMode.WRITE
                || lease.generation() != granted.generation()) {
            throw new RpcException(RpcStatus.BUSY, "the lease has ended before its grant");
        }
        AcquireLeaseReply reply = acquireReply(session, lease, LeaseMode.WRITE);
        return made != null && made.getLayouts(0).hasBefore() && reply.getErrno() == 0
                ? reply.toBuilder().setLayout(made.getLayouts(0)).build()
                : reply;
    }

    /** Whether WRITE is refused, because other mounts share or build this directory. */
    private boolean isRefusedDirectory(Session session, InodeId id, AcquireLeaseRequest request) {
        return (leases.sharedDirectories().onUse(session.id(), id) && request.getUnlessShared())
                || (!request.getAddsNoNames()
                        && log.read(
                                tables ->
                                        ConstructionRules.isBuiltByOther(
                                                tables, id, session.id())));
    }

    private boolean choosesDirect(Session session, InodeId id, AcquireLeaseRequest request) {
        return request.getAcceptsDirect()
                && allowsDirect(session, request)
                && leases.directFiles().choose(session.id(), id, request.getDirectWriteEnd() != 0);
    }

    /**
     * Whether the session may write the file directly. An unprivileged session may not, because
     * even a reader in a SHARED epoch can modify data. A write must also have nothing to do besides
     * storing sectors: no size to raise, no flag to obey, and no privileges to clear.
     */
    private boolean allowsDirect(Session session, AcquireLeaseRequest request) {
        var id = new InodeId(request.getInode());
        return !session.privileges().isUnprivileged()
                && !id.isInSnapshot()
                && log.read(tables -> tables.inode(id)) instanceof InodeRow file
                && file.attributes().isRegular()
                && Long.compareUnsigned(request.getDirectWriteEnd(), file.attributes().size()) <= 0
                && !file.attributes().isSharedDevice()
                && !file.hasFlag(InodeEdit.APPEND_ONLY | InodeEdit.IMMUTABLE)
                && (file.attributes().mode() & (Modes.SETUID | Modes.SETGID)) == 0
                && !file.hasXattrBit(InodeRow.CAPABILITY);
    }

    private void acquireDirect(RpcRequest rpc, Session session, AcquireLeaseRequest request) {
        var id = new InodeId(request.getInode());
        if (!allowsDirect(session, request)) {
            rpc.reply(refusedLease(Errno.EPERM));
            return;
        }
        Consumer<List<LeaseState>> granted =
                states -> {
                    leases.directFiles().onSwitched(id);
                    if (allowsDirect(session, request)) {
                        rpc.reply(acquireReply(session, states.getFirst(), LeaseMode.DIRECT));
                    } else {
                        // The file has changed during the wait. The next request recalls the lease.
                        acquire(rpc, session, request);
                    }
                };
        leases.request(
                session.id(), List.of(LeaseNeed.of(id, LeaseMode.DIRECT)), waiter(rpc, granted));
    }

    /** Grants WRITE leases on many files of the session's volume, skipping the busy ones. */
    void acquireMany(RpcRequest rpc, Session session, AcquireLeasesRequest request) {
        leases.requireCapacity();
        List<InodeId> inodes =
                List.copyOf(
                        gate.allowed(
                                session,
                                request.getInodesList().stream()
                                        .map(InodeId::new)
                                        .filter(id -> !isDirect(id))
                                        .toList(),
                                Use.WRITE));
        List<LeaseNeed> needs = inodes.stream().map(LeaseNeed::write).toList();
        leases.request(
                session.id(),
                needs,
                new BatchWaiter(rpc, session, () -> rpc.reply(grants(session, inodes))));
    }

    private AcquireLeasesReply grants(Session session, List<InodeId> inodes) {
        var reply = AcquireLeasesReply.newBuilder();
        int bytes = 0;
        for (InodeId id : inodes) {
            LeaseState lease = leases.tryGrant(session.id(), id, LeaseMode.WRITE);
            AcquireLeaseReply grant =
                    lease == null
                            ? refusedLease(Errno.ESTALE)
                            : acquireReply(session, lease, LeaseMode.WRITE);
            if (grant.getErrno() == 0) {
                reply.addGrants(grant);
                bytes += grant.getSerializedSize();
            }
            if (bytes >= MessageLimits.ENTRIES_BYTES) {
                break;
            }
        }
        return reply.build();
    }

    /** Describes a WRITE lease of a session, even if it is recalled. */
    KeptLease describeKept(Session session, InodeId id) {
        LeaseState lease = leases.held(session.id(), id);
        if (lease.mode() == LeaseMode.WRITE
                && readUnderLease(session, lease) instanceof Shown shown) {
            return KeptLease.newBuilder()
                    .setLease(grant(lease, shown))
                    .setInode(shown.encoded())
                    .build();
        }
        boolean exists =
                log.read(
                        tables ->
                                tables.inode(id) instanceof InodeRow row
                                        && row.volume() == session.volume());
        return KeptLease.newBuilder().setGone(!exists).build();
    }

    private static AcquireLeaseReply refusedLease(Errno errno) {
        return AcquireLeaseReply.newBuilder().setErrno(errno.number()).build();
    }

    private AcquireLeaseReply acquireReply(Session session, LeaseState lease, LeaseMode asked) {
        Shown shown = readUnderLease(session, lease);
        if (shown == null || (asked == LeaseMode.WRITE && !shown.writable())) {
            return refusedLease(shown == null ? Errno.ESTALE : Errno.EACCES);
        }
        if (shown.barring() instanceof ConstructionMark mark) {
            if (lease.inode().isInSnapshot()) {
                return refusedLease(Errno.EIO);
            }
            gate.busyDirectories.onRefused(session, mark);
            return refusedLease(Errno.EBUSY);
        }
        return AcquireLeaseReply.newBuilder()
                .setLease(grant(lease, shown))
                .setInode(shown.encoded())
                .addAllXattrs(Wire.encode(shown.xattrs()))
                .setXattrsComplete(true)
                .setSymlinkTarget(ByteString.copyFrom(shown.row().target()))
                .build();
    }

    private LeaseGrant grant(LeaseState lease, Shown shown) {
        if (shown.barring() != null) {
            return Wire.encode(LeaseState.none(lease.inode()));
        }
        long doubtful = shown.sectors() - shown.row().attributes().allocatedSectors();
        // An earlier snapshot in this slot may have had other bytes under the same version.
        boolean isReused = shown.row().attributes().generation() != 0;
        return Wire.encode(lease, shown.row().trimBound(), shown.writable()).toBuilder()
                .setContended(leases.isContended(lease.inode()))
                .setCertainSince(isReused ? 0 : leases.certainSince(lease.inode()))
                .setDoubtfulSectors(Math.max(0, doubtful))
                .build();
    }

    // ---- RECLAIM_LEASES ----

    /** Grants the leases that the session held before the restart. */
    void reclaim(RpcRequest rpc, Session session, ReclaimLeasesRequest request) {
        leases.requireCapacity();
        Predicate<ReclaimedLease> isOwn = gate.reclaimable(session, request);
        var reply = ReclaimLeasesReply.newBuilder();
        for (ReclaimedLease held : request.getLeasesList()) {
            var id = new InodeId(held.getInode());
            LeaseMode mode = held.getWrite() ? LeaseMode.WRITE : LeaseMode.READ;
            LeaseState lease = isOwn.test(held) ? reclaim(session, id, mode) : null;
            reply.addGenerations(lease == null ? 0 : lease.generation());
        }
        rpc.reply(reply.build());
    }

    /**
     * Reclaims one lease. Two honest sessions never reclaim conflicting leases, so in a conflict
     * the server trusts the session with the role root and evicts the unprivileged one.
     *
     * <p>Between two unprivileged sessions it cannot tell which one lies. Refusing WRITE to the
     * later one would discard its dirty data, so that one gets BUSY, and is suspended when its time
     * for reclaims is up. It then resumes, which recalls the lease from the other session.
     */
    private @Nullable LeaseState reclaim(Session session, InodeId id, LeaseMode mode) {
        if (!session.privileges().isUnprivileged()) {
            leases.evictAgainst(session.id(), id, mode, gate::isUnprivileged);
        } else if (mode == LeaseMode.WRITE && isDisputed(session.id(), id)) {
            throw new RpcException(RpcStatus.BUSY, "another session has reclaimed " + id);
        }
        return leases.reclaim(session.id(), id, mode);
    }

    private boolean isDisputed(SessionId session, InodeId id) {
        var table = leases.table();
        List<SessionId> others = table.against(session, id, LeaseMode.WRITE);
        return !others.isEmpty()
                && table.isReclaiming(session)
                && table.isResumable(session)
                && others.stream().allMatch(gate::isUnprivileged);
    }

    // ---- READ_DIRECTORY ----

    void readDirectory(RpcRequest rpc, Session session, ReadDirectoryRequest request) {
        leases.requireCapacity();
        InodeId id = new InodeId(request.getInode());
        Errno refused = gate.refusal(session, id, Use.READ);
        if (refused != null) {
            replyUnleased(rpc, ReadDirectoryReply.newBuilder().setErrno(refused.number()).build());
            return;
        }
        leases.request(
                session.id(),
                List.of(LeaseNeed.of(id, modeToRead(session, id))),
                waiter(
                        rpc,
                        states -> {
                            boolean wanted = request.getRecall() || leases.isWalking(session.id());
                            if (request.getAttributes() && wanted) {
                                pageWithLeases(rpc, session, request);
                            } else {
                                replyPage(rpc, session, request, states.getFirst());
                            }
                        }));
    }

    /**
     * Waits for the leases of all entries on the page, because requesting them one by one would
     * cost the mount a round trip each.
     */
    private void pageWithLeases(RpcRequest rpc, Session session, ReadDirectoryRequest request) {
        InodeId directory = new InodeId(request.getInode());
        List<LeaseNeed> needs = log.read(tables -> needs(tables, session, request));
        Runnable answer =
                () -> replyPage(rpc, session, request, leases.held(session.id(), directory));
        leases.request(session.id(), needs, new BatchWaiter(rpc, session, answer));
    }

    private List<LeaseNeed> needs(Tables tables, Session session, ReadDirectoryRequest request) {
        InodeId directory = new InodeId(request.getInode());
        if (!allows(tables, session, directory, Use.SEARCH)
                || !allows(tables, session, directory, Use.READ)) {
            return List.of();
        }
        return tables.entriesAfter(directory, request.getAfterPosition(), count(request)).stream()
                .filter(entry -> !isDirect(entry.inode()) && !isUnsynced(directory, entry))
                .map(entry -> need(tables, session, request, entry))
                .distinct()
                .toList();
    }

    private static boolean allows(Tables tables, Session session, InodeId id, Use use) {
        return !session.privileges().isUnprivileged()
                || (tables.inode(id) instanceof InodeRow row
                        && SessionPermissions.allows(tables, session.privileges(), row, use));
    }

    private static LeaseNeed need(
            Tables tables, Session session, ReadDirectoryRequest request, EntryRow entry) {
        boolean write =
                request.getWrite()
                        && !entry.inode().isInSnapshot()
                        && entry.type() != FileType.DIRECTORY
                        && allows(tables, session, entry.inode(), Use.WRITE);
        return write ? LeaseNeed.write(entry.inode()) : LeaseNeed.read(entry.inode());
    }

    /**
     * Waits for the leases of many files, with a timeout so that one busy file does not hold up all
     * the others.
     */
    private final class BatchWaiter implements LeaseDriver.CallWaiter {
        private final RpcRequest rpc;
        private final Session session;
        private final Runnable answer;

        /** The deadline of the wait, or 0 until it has been set. */
        private long untilNs;

        BatchWaiter(RpcRequest rpc, Session session, Runnable answer) {
            this.rpc = rpc;
            this.session = session;
            this.answer = answer;
        }

        @Override
        public void granted(long token, List<LeaseState> states) {
            states.forEach(state -> dropIfGone(session, state));
            guarded(rpc, answer);
        }

        @Override
        public void refused() {
            rpc.fail(RpcStatus.SESSION_GONE, "the session is over");
        }

        @Override
        public RpcRequest call() {
            return rpc;
        }

        @Override
        public boolean isOver(long nowNs) {
            untilNs = untilNs == 0 ? nowNs + BATCH_NS : untilNs;
            return nowNs - untilNs >= 0 || LeaseDriver.CallWaiter.super.isOver(nowNs);
        }

        @Override
        public void expired() {
            guarded(rpc, answer);
        }
    }

    private void dropIfGone(Session session, LeaseState lease) {
        if (!exists(session, lease.inode())) {
            leases.drop(session.id(), lease.inode());
        }
    }

    private static int count(ReadDirectoryRequest request) {
        int limit = request.getLimit();
        return limit <= 0 ? MessageLimits.ENTRIES_MAX : Math.min(limit, MessageLimits.ENTRIES_MAX);
    }

    private boolean isUnsynced(InodeId directory, EntryRow entry) {
        return leases.unsyncedNames().contains(new EntryName(directory, entry.name()));
    }

    /** The rows of a page, as they were at one moment. */
    private record Listing(InodeRow directory, List<EntryRow> entries) {}

    /**
     * Replies with a page. Without READ on the directory, the reply waits until its entries are
     * durable, and the leases on their inodes are granted only then.
     */
    private void replyPage(
            RpcRequest rpc, Session session, ReadDirectoryRequest request, LeaseState lease) {
        Listing listing;
        try {
            listing = log.read(tables -> listing(tables, session, request));
        } catch (FsException e) {
            replyUnleased(
                    rpc, ReadDirectoryReply.newBuilder().setErrno(e.errno().number()).build());
            return;
        }
        if (lease.mode().covers(LeaseMode.READ)) {
            rpc.reply(log.read(tables -> page(tables, session, request, listing, lease)));
        } else {
            LeaseState none = LeaseState.none(lease.inode());
            replyWhenDurable(
                    rpc, () -> log.read(tables -> page(tables, session, request, listing, none)));
        }
    }

    private static Listing listing(Tables tables, Session session, ReadDirectoryRequest request) {
        var id = new InodeId(request.getInode());
        return new Listing(
                directory(tables, session, id, Use.READ),
                tables.entriesAfter(id, request.getAfterPosition(), count(request)));
    }

    private ReadDirectoryReply page(
            Tables tables,
            Session session,
            ReadDirectoryRequest request,
            Listing listing,
            LeaseState lease) {
        InodeRow row = listing.directory();
        boolean shows =
                request.getAttributes()
                        && !row.id().isSnapshotDirectory()
                        && allows(tables, session, row.id(), Use.SEARCH);
        var shownDirectory =
                new Shown(row, 0, List.of(), allows(tables, session, row.id(), Use.WRITE), null);
        var reply =
                ReadDirectoryReply.newBuilder()
                        .setLease(grant(lease, shownDirectory))
                        .setParent(row.parent().value())
                        .setNextPosition(row.nextPosition());
        int bytes = 0;
        for (EntryRow entry : listing.entries()) {
            neighbours.onShown(row.id(), entry);
            boolean leased =
                    shows && (lease.mode() != LeaseMode.NONE || isSettled(tables, row, entry));
            DirectoryEntry shown = entry(tables, session, entry, leased);
            reply.addEntries(shown);
            bytes += shown.getSerializedSize();
            if (bytes >= MessageLimits.ENTRIES_BYTES) {
                break;
            }
        }
        int count = listing.entries().size();
        return reply.setEnd(reply.getEntriesCount() == count && count < count(request)).build();
    }

    /**
     * Whether an entry that was read earlier still exists, and its creator has had its reply. A
     * mount relies on a name for as long as it holds the lease that came with it.
     */
    private boolean isSettled(Tables tables, InodeRow directory, EntryRow entry) {
        return !isUnsynced(directory.id(), entry)
                && entry.equals(tables.entry(directory.id(), entry.name()));
    }

    private DirectoryEntry entry(
            Tables tables, Session session, EntryRow entry, boolean withAttributes) {
        DirectoryEntry.Builder shown =
                DirectoryEntry.newBuilder()
                        .setName(ByteString.copyFrom(entry.name().bytes()))
                        .setInode(entry.inode().value())
                        .setType(entry.type().modeBits())
                        .setPosition(entry.position());
        InodeRow row = withAttributes ? tables.inode(entry.inode()) : null;
        LeaseState lease =
                row == null ? null : leases.tryGrant(session.id(), entry.inode(), LeaseMode.READ);
        if (row != null && lease != null) {
            Shown inode = Shown.of(tables, session, row);
            shown.setAttributes(inode.encoded())
                    .setLease(grant(lease, inode))
                    .addAllXattrs(Wire.encode(inode.xattrs()))
                    .setXattrsComplete(true)
                    .setSymlinkTarget(ByteString.copyFrom(row.target()));
        }
        return shown.build();
    }
}
