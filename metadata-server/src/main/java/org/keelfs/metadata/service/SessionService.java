package org.keelfs.metadata.service;

import com.google.protobuf.ByteString;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Clock;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.base.ThrottledLog;
import org.keelfs.lease.LeaseMode;
import org.keelfs.metadata.layout.Layouts;
import org.keelfs.metadata.lease.LeaseDriver;
import org.keelfs.metadata.lease.table.LeaseReturn;
import org.keelfs.metadata.lease.table.LeaseState;
import org.keelfs.metadata.log.CallReplies;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.nodes.NodeTable;
import org.keelfs.metadata.session.Sessions;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.metadata.transaction.ClaimTransaction;
import org.keelfs.metadata.transaction.EndSessionTransaction;
import org.keelfs.metadata.transaction.OpenSessionTransaction;
import org.keelfs.metadata.users.Accounts;
import org.keelfs.metadata.users.Members;
import org.keelfs.metadata.users.MirrorRows;
import org.keelfs.metadata.users.MirrorSessions;
import org.keelfs.metadata.users.OpenWithPrivilegesTransaction;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;
import org.keelfs.model.SessionId;
import org.keelfs.model.SessionPrivileges;
import org.keelfs.model.VolumeRole;
import org.keelfs.namespace.Suspensions;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcPeer;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.VolumeRow;
import org.keelfs.wire.PrivilegesCodec;
import org.keelfs.wire.proto.MetadataProto.ClaimSessionReply;
import org.keelfs.wire.proto.MetadataProto.ClaimSessionRequest;
import org.keelfs.wire.proto.MetadataProto.CloseSessionReply;
import org.keelfs.wire.proto.MetadataProto.CloseSessionRequest;
import org.keelfs.wire.proto.MetadataProto.MountReport;
import org.keelfs.wire.proto.MetadataProto.NewestKeys;
import org.keelfs.wire.proto.MetadataProto.OpenSessionReply;
import org.keelfs.wire.proto.MetadataProto.OpenSessionRequest;
import org.keelfs.wire.proto.MetadataProto.RecallRequest;
import org.keelfs.wire.proto.MetadataProto.RenewReply;
import org.keelfs.wire.proto.MetadataProto.RenewRequest;
import org.keelfs.wire.proto.MetadataProto.Replica;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseReply;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseRequest;
import org.keelfs.wire.proto.MetadataProto.ReturnLeasesReply;
import org.keelfs.wire.proto.MetadataProto.ReturnLeasesRequest;
import org.keelfs.wire.proto.NodeProto.SignedCapability;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves the requests that open, renew and close sessions and that return leases. A session is the
 * server's record of one mount, and lasts while the mount keeps renewing it. When a mount restarts,
 * its previous session is evicted first, unless that session's process turns out to be alive.
 * Confined to the service's executor.
 */
public final class SessionService {
    private static final Logger LOG = LoggerFactory.getLogger(SessionService.class);

    /**
     * How long a mount has to confirm that it is alive. If its process has exited, the closed
     * connection reveals that at once.
     */
    private static final long ALIVE_TIMEOUT_MS = 3_000;

    /**
     * Limits logging to one line every 5 s per certificate, because a client may open and close
     * sessions constantly.
     */
    private final ThrottledLog limited =
            new ThrottledLog(System::nanoTime, TimeUnit.SECONDS.toNanos(5), LOG::info);

    private final MetadataLog log;
    private final Executor executor;
    private final Clock clock;
    private final Sessions sessions;
    private final Terms terms;
    private final SessionEnds ends;
    private final LeaseDriver leases;
    private final Layouts layouts;
    private final ServerDisk disk;
    private final NodeTable nodes;
    private final long incarnation;
    private final MirrorSessions mirrors;

    /**
     * The parameters that a mount receives when it opens a session. Times are in milliseconds.
     *
     * @param incarnation differs for each start of the server
     */
    public record Terms(int leaseTermMs, int renewMs, long incarnation) {}

    public SessionService(
            ServiceContext context,
            Sessions sessions,
            Terms terms,
            SessionEnds ends,
            LeaseDriver leases,
            Layouts layouts,
            ServerDisk disk,
            NodeTable nodes) {
        this.nodes = nodes;
        this.log = context.log();
        this.executor = context.executor();
        this.clock = context.clock();
        this.sessions = sessions;
        this.terms = terms;
        this.ends = ends;
        this.leases = leases;
        this.layouts = layouts;
        this.disk = disk;
        this.incarnation = terms.incarnation();
        this.mirrors = new MirrorSessions(log, sessions, leases);
    }

    void open(RpcRequest rpc, OpenSessionRequest request) {
        VolumeRow volume =
                log.read(
                        tables ->
                                tables.volumes().stream()
                                        .filter(row -> row.name().equals(request.getVolume()))
                                        .findFirst()
                                        .orElse(null));
        if (request.getVolumeId() != 0
                && (volume == null || volume.id() != request.getVolumeId())) {
            rpc.reply(
                    OpenSessionReply.newBuilder()
                            .setErrno(org.keelfs.base.Errno.ENODEV.number())
                            .setMessage("the volume '" + request.getVolume() + "' was removed")
                            .build());
            return;
        }
        if (volume == null
                || !(privilegesOf(rpc, volume) instanceof SessionPrivileges privileges)) {
            rpc.reply(
                    OpenSessionReply.newBuilder()
                            .setErrno(org.keelfs.base.Errno.ENOENT.number())
                            .setMessage("there is no volume '" + request.getVolume() + "'")
                            .build());
            return;
        }
        if (privileges.isUnprivileged()) {
            sessions.budgets().requireInodeRanges(rpc.callerName());
            sessions.budgets().onInodeRanges(rpc.callerName(), 2);
        }
        List<Session> before =
                request.getReplacesPredecessor()
                        ? sessions.ofMount(rpc.peer().subject(), request.getMountId().toByteArray())
                        : List.of();
        Set<Session> alive = new HashSet<>();
        List<CompletableFuture<Void>> asked =
                before.stream().map(old -> askIfAlive(old, rpc.peer(), alive)).toList();
        var _ =
                CompletableFuture.allOf(asked.toArray(CompletableFuture<?>[]::new))
                        .thenRunAsync(
                                () -> {
                                    if (alive.isEmpty()) {
                                        replace(rpc, request, volume.id(), before);
                                    } else {
                                        refuseCopy(rpc, alive.iterator().next());
                                    }
                                },
                                executor);
    }

    /**
     * Checks whether another process still uses this session. The caller holds the mount's lock, so
     * if another process responds, the caller's state directory must be a copy.
     */
    private CompletableFuture<Void> askIfAlive(Session old, RpcPeer caller, Set<Session> alive) {
        RpcPeer peer = old.peer();
        if (peer == null || sessions.isAttached(old, caller) || !leases.isOpen(old.id())) {
            return CompletableFuture.completedFuture(null);
        }
        // The request recalls nothing. Any reply proves that the process is alive.
        var question = RecallRequest.newBuilder().setSession(old.id().value()).build();
        return peer.call(Rpcs.RECALL, question, List.of(), ALIVE_TIMEOUT_MS)
                .handleAsync(
                        (reply, _) -> {
                            if (reply != null) {
                                reply.release();
                                alive.add(old);
                            }
                            return null;
                        },
                        executor);
    }

    private static void refuseCopy(RpcRequest rpc, Session living) {
        RpcPeer peer = living.peer();
        String message =
                "session %s%s has the same mount identity and is alive: one host or state directory is a copy of the other"
                        .formatted(living.id(), peer == null ? "" : " at " + peer.address());
        LOG.warn("The mount at {} gets another identity: {}", rpc.peer().address(), message);
        rpc.reply(
                OpenSessionReply.newBuilder()
                        .setErrno(org.keelfs.base.Errno.EEXIST.number())
                        .setMessage(message)
                        .build());
    }

    private void replace(
            RpcRequest rpc, OpenSessionRequest request, int volume, List<Session> before) {
        var _ =
                ends.replace(before, leases)
                        .thenComposeAsync(_ -> record(rpc, request, volume), executor)
                        .thenAcceptAsync(
                                opened ->
                                        reply(
                                                rpc,
                                                opened,
                                                admit(rpc, opened, request.getMirrorTurn())),
                                executor)
                        .exceptionallyAsync(failure -> refuse(rpc, failure), executor);
    }

    private static @Nullable Void refuse(RpcRequest rpc, Throwable failure) {
        if (Futures.cause(failure) instanceof FsException e) {
            rpc.reply(
                    OpenSessionReply.newBuilder()
                            .setErrno(e.errno().number())
                            .setMessage(String.valueOf(e.getMessage()))
                            .build());
        } else {
            CallReplies.fail(rpc, failure);
        }
        return null;
    }

    private CompletableFuture<OpenSessionTransaction.NewSession> record(
            RpcRequest rpc, OpenSessionRequest request, int volume) {
        if (request.getMirrorTurn() != 0) {
            mirrors.makeWay(volume, rpc.peer().identity().account(), request.getMirrorTurn());
        }
        ByteString subject = rpc.peer().subject();
        if (!sessions.reserve(subject)) {
            freeCapacity(subject);
            throw new FsException(
                    org.keelfs.base.Errno.EBUSY,
                    rpc.peer().commonName()
                            + " has too many sessions; those of dead mounts end after some minutes");
        }
        var command =
                new OpenWithPrivilegesTransaction(
                        rpc.peer().identity(),
                        subject.toByteArray(),
                        request.getVolume(),
                        request.getMountId().toByteArray(),
                        terms.leaseTermMs());
        return log.submitSynced(command)
                .whenCompleteAsync(
                        (_, failure) -> {
                            if (failure != null) {
                                sessions.release(subject);
                            }
                        },
                        executor);
    }

    private @Nullable SessionPrivileges privilegesOf(RpcRequest rpc, VolumeRow volume) {
        return log.read(tables -> new Accounts(tables).privilegesOf(rpc.peer().identity(), volume));
    }

    /**
     * Evicts the oldest suspended session of this certificate, and throws BUSY so that the caller
     * retries. A client can never end another client's session this way.
     */
    private void freeCapacity(ByteString subject) {
        for (Session old : List.copyOf(sessions.all())) {
            if (old.subject().equals(subject) && leases.table().isSuspended(old.id())) {
                leases.evictNow(old.id(), "its certificate has too many sessions");
                throw new RpcException(RpcStatus.BUSY, "a suspended session frees its slot");
            }
        }
    }

    private Session admit(RpcRequest rpc, OpenSessionTransaction.NewSession opened, long turn) {
        SessionId id = opened.session().id();
        leases.open(id);
        if (opened.session().privileges().isUnprivileged()) {
            leases.table().markUnprivileged(id);
        }
        Session session = sessions.add(opened.session());
        sessions.release(session.subject());
        SessionPrivileges present = privilegesOf(rpc, opened.volume());
        boolean hasLostTurn =
                turn != 0
                        && !mirrors.hasTurn(
                                session.volume(), rpc.peer().identity().account(), turn);
        if (present == null || !present.includes(session.privileges()) || hasLostTurn) {
            // The permissions changed after the session's row was written, and the scan for
            // sessions that lost permissions may already have finished.
            leases.evictNow(id, "it has lost a permission");
            throw new RpcException(RpcStatus.BUSY, "the permissions have just changed");
        }
        attach(session, rpc.peer());
        String more = limited.admit(List.of("opened", rpc.peer().subject()));
        if (more != null) {
            LOG.info(
                    "Session {} of '{}' at {} mounts '{}'{}",
                    id,
                    rpc.peer().commonName(),
                    rpc.peer().address(),
                    opened.volume().name(),
                    more);
        }
        return session;
    }

    private void reply(RpcRequest rpc, OpenSessionTransaction.NewSession opened, Session session) {
        NewestKeys keys = newestKeys(rpc, session, 0);
        // The mount installs these keys before it uses the session.
        session.onKeys(keys.getGeneration(), clock.nanoTime());
        rpc.reply(
                OpenSessionReply.newBuilder()
                        .setSession(session.id().value())
                        .setKeys(keys)
                        .setLeaseTermMs(terms.leaseTermMs())
                        .setDiskFull(disk.isFull())
                        .addAllRevokedNodes(nodes.revocations())
                        .setHasQuotas(hasQuotas(session))
                        .setShownRoot(shownRoot(session))
                        .setRenewMs(terms.renewMs())
                        .setServerTimeMs(serverTimeMs())
                        .setVolume(Wire.encode(opened.volume()))
                        .setRights(PrivilegesCodec.encode(opened.session().privileges()))
                        .setServerIncarnation(incarnation)
                        .setInodePool(Wire.encode(opened.session().pool()))
                        .build());
    }

    /**
     * Returns the key slot of the session's user, if its generation is later than {@code known}.
     */
    private NewestKeys newestKeys(RpcRequest rpc, Session session, int known) {
        return session.privileges().isLoggedInUser()
                ? log.read(
                        tables ->
                                new Members(tables)
                                        .newestKeys(rpc.peer().identity(), session.volume(), known))
                : NewestKeys.getDefaultInstance();
    }

    /**
     * Returns the session of a renewal. A renewal sent over a secondary connection must not
     * redirect recalls to that connection.
     */
    private Session renewed(RpcRequest rpc, RenewRequest request) {
        long id = request.getSession();
        return request.getAside() ? sessions.require(id, rpc.peer()) : requireOpen(rpc, id);
    }

    /**
     * Returns the active session of a request. Throws SESSION_GONE, REFUSED, or BUSY while the
     * session is suspended.
     */
    public Session require(RpcRequest rpc, long id) {
        Session session = requireOpen(rpc, id);
        if (!leases.table().isActive(session.id())) {
            throw new RpcException(RpcStatus.BUSY, "the session is suspended");
        }
        return session;
    }

    /** Throws BUSY while this server has yet to learn which leases the session holds. */
    void requireReclaimed(Session session) {
        if (leases.table().isReclaiming(session.id())) {
            throw new RpcException(RpcStatus.BUSY, "the session has not reclaimed its leases yet");
        }
    }

    /** Like {@link #require}, but for a request that a suspended session may also make. */
    Session requireOpen(RpcRequest rpc, long id) {
        Session session = sessions.require(id, rpc.peer());
        if (!leases.isOpen(session.id())) {
            throw new RpcException(RpcStatus.SESSION_GONE, "session " + id + " is over");
        }
        attach(session, rpc.peer());
        return session;
    }

    /**
     * Refuses a call that was sent before a restart of this server, or before a suspension. The
     * mount has to reclaim all its leases first.
     */
    void requireAsked(long session, long asked) {
        if (asked != incarnationOf(new SessionId(session))) {
            throw new RpcException(RpcStatus.BUSY, "the metadata server has restarted once more");
        }
    }

    /** Returns the session of a reclaim request, which must be active or resuming. */
    Session requireReclaiming(RpcRequest rpc, long id) {
        return leases.table().isResuming(new SessionId(id))
                ? requireOpen(rpc, id)
                : require(rpc, id);
    }

    /** {@link org.keelfs.metadata.lease.table.LeaseTable#incarnation}. */
    long incarnationOf(SessionId session) {
        return leases.table().incarnation(session, incarnation);
    }

    /**
     * Records that the session can be suspended. A mount declares this with every renewal, because
     * its session may predate the format that supports suspension.
     */
    private void allowSuspension(SessionId id) {
        if (!leases.table().isResumable(id)) {
            var _ = log.submit(tables -> Suspensions.allow(tables, id));
            leases.table().allowSuspension(id, 0);
        }
    }

    /** Stores the first host and mount point that a mount reports. */
    private void recordSite(SessionId id, MountReport report) {
        if (!report.getHost().isEmpty()
                && log.read(tables -> tables.session(id)) instanceof SessionRow known
                && known.site().host().isEmpty()) {
            var site = new SessionRow.MountSite(report.getHost(), report.getDirectory());
            var _ =
                    log.submit(
                            tables -> {
                                if (tables.session(id) instanceof SessionRow row) {
                                    tables.putSession(row.withSite(site));
                                }
                                return true;
                            });
        }
    }

    /** Sets the connection of this session. Recalls go back over it. */
    private void attach(Session session, RpcPeer peer) {
        if (sessions.isAttached(session, peer)) {
            return;
        }
        if (sessions.attach(session, peer)) {
            leases.reconnected(session.id());
        }
        // Register one close handler per connection. Handlers registered per session would outlive
        // their sessions.
        if (sessions.watch(peer)) {
            peer.onClose(() -> executor.execute(() -> ends.onClosed(peer)));
        }
    }

    void renew(RpcRequest rpc, RenewRequest request) {
        Session session = renewed(rpc, request);
        var recorded = ends.onMissedWrites(session, request.getReport());
        if (request.hasReport()) {
            session.activity().onReport(request.getReport(), System.nanoTime(), serverTimeMs());
            notePackRun(rpc, session, request.getReport());
        }
        session.onKeys(request.getReport().getKeyGeneration(), clock.nanoTime());
        boolean reclaimed = request.getReclaimedIncarnation() == incarnation;
        if (!leases.renew(session.id(), request.getProgress(), reclaimed)) {
            if (leases.isOpen(session.id())) {
                rpc.fail(RpcStatus.BUSY, "the session is suspended");
            } else {
                rpc.fail(RpcStatus.SESSION_GONE, "the session is over");
            }
            return;
        }
        if (request.getResumable()) {
            allowSuspension(session.id());
            recordSite(session.id(), request.getReport());
        }

        layouts.resumeParked();
        var reply =
                RenewReply.newBuilder()
                        .setHasQuotas(hasQuotas(session))
                        .setShownRoot(shownRoot(session))
                        .setKeys(newestKeys(rpc, session, request.getReport().getKeyGeneration()))
                        .setServerTimeMs(serverTimeMs())
                        .setDiskFull(disk.isFull())
                        .addAllRevokedNodes(nodes.revocations())
                        .addAllUnreachableNodes(addressesOf(request.getReport()))
                        .setServerIncarnation(incarnationOf(session.id()))
                        .setSuspended(!leases.table().isActive(session.id()));
        if (session.announced().isUnprivileged()) {
            reply.setRights(PrivilegesCodec.encode(session.announced()));
        }
        CallReplies.send(rpc, recorded.thenApply(_ -> reply.build()));
    }

    /**
     * Returns the current addresses of the live nodes that a mount cannot reach. The mount may have
     * an outdated address, or none because the node's certificate was revoked.
     */
    private List<Replica> addressesOf(MountReport report) {
        long nowNs = clock.nanoTime();
        return report.getUnreachableNodesList().stream()
                .filter(number -> number > 0)
                .map(NodeId::new)
                .filter(node -> nodes.isAlive(node, nowNs))
                .map(node -> nodes.describe(node, SignedCapability.getDefaultInstance(), nowNs))
                .toList();
    }

    private long shownRoot(Session session) {
        return session.announced().role() == VolumeRole.READER
                ? log.read(tables -> MirrorRows.shownRoot(tables, session.volume()))
                : 0;
    }

    private boolean hasQuotas(Session session) {
        return log.read(tables -> tables.usage().hasQuotas(session.volume()));
    }

    private void notePackRun(RpcRequest rpc, Session session, MountReport report) {
        sessions.packRuns()
                .onReport(session.id(), session.volume(), rpc.callerName(), report, serverTimeMs());
    }

    private long serverTimeMs() {
        return clock.wallNs() / 1_000_000;
    }

    /** Answers a claim for another session of the caller's certificate. */
    void claim(RpcRequest rpc, ClaimSessionRequest request, SessionGate gate) {
        var id = new SessionId(request.getSession());
        if (!(sessions.find(id) instanceof Session session
                && session.subject().equals(rpc.peer().subject()))) {
            rpc.reply(ClaimSessionReply.getDefaultInstance());
            return;
        }
        gate.admitClaim(rpc.callerName(), session, request.getSequence());
        var claim = new ClaimTransaction(id, request.getSequence(), request.getToken());
        CallReplies.send(
                rpc,
                log.submit(claim)
                        .thenCombine(
                                log.syncRead(),
                                (done, _) ->
                                        ClaimSessionReply.newBuilder()
                                                .setClaimed(done.result())
                                                .build()));
    }

    void close(RpcRequest rpc, CloseSessionRequest request) {
        Session session = requireOpen(rpc, request.getSession());
        notePackRun(rpc, session, request.getReport());
        var _ =
                ends.onMissedWrites(
                        session, request.getReport()); // Synced with the session's end below.
        SessionId id = new SessionId(request.getSession());
        CallReplies.send(
                rpc,
                log.submitSynced(new EndSessionTransaction(id, false))
                        .thenApplyAsync(
                                _ -> {
                                    ends.onEnded(id, () -> leases.close(id));
                                    limited.say(
                                            List.of("closed", rpc.peer().subject()),
                                            "Session " + id + " has closed");
                                    return CloseSessionReply.getDefaultInstance();
                                },
                                executor));
    }

    void returnLeases(RpcRequest rpc, Session session, ReturnLeasesRequest request) {
        recordWritten(session, request.getReturnsList());
        var reply = ReturnLeasesReply.newBuilder();
        for (ReturnLeaseRequest one : request.getReturnsList()) {
            reply.addReturns(takeBack(session, one));
        }
        rpc.reply(reply.build());
    }

    void returnLease(RpcRequest rpc, Session session, ReturnLeaseRequest request) {
        rpc.reply(onReturn(session, request));
    }

    /** Takes a lease back. The caller must send the result in the same task. */
    ReturnLeaseReply onReturn(Session session, ReturnLeaseRequest request) {
        recordWritten(session, List.of(request));
        return takeBack(session, request);
    }

    private void recordWritten(Session session, List<ReturnLeaseRequest> returns) {
        layouts.onWritten(
                session.id(),
                session.privileges(),
                returns.stream().filter(one -> isWriter(session, one)).toList());
    }

    private boolean isWriter(Session session, ReturnLeaseRequest request) {
        LeaseState held = leases.held(session.id(), new InodeId(request.getInode()));
        return held.mode() == LeaseMode.WRITE && held.generation() == request.getGeneration();
    }

    private ReturnLeaseReply takeBack(Session session, ReturnLeaseRequest request) {
        InodeId inode = new InodeId(request.getInode());

        var how =
                new LeaseReturn(
                        request.getGeneration(),
                        Wire.decode(request.getKeep()),
                        request.getInDoubt());
        if (session.privileges().isUnprivileged() && isWriter(session, request)) {
            leases.onLimitedWrite(inode, request.getGeneration());
        }
        LeaseState left = leases.giveBack(session.id(), inode, how);
        return ReturnLeaseReply.newBuilder().setLease(Wire.encode(left)).build();
    }
}
