package org.keelfs.metadata.service;

import com.google.protobuf.Message;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.ObjIntConsumer;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.keelfs.base.Errno;
import org.keelfs.metadata.access.SessionPermissions.Use;
import org.keelfs.metadata.layout.Layouts;
import org.keelfs.metadata.layout.rules.ChunkChange;
import org.keelfs.metadata.lock.LockDriver;
import org.keelfs.metadata.log.CallReplies;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.metadata.transaction.ChunkTransaction;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.namespace.NamespaceReads;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.Tables;
import org.keelfs.wire.MessageLimits;
import org.keelfs.wire.proto.MetadataProto.AcquireLeaseRequest;
import org.keelfs.wire.proto.MetadataProto.AcquireLeasesRequest;
import org.keelfs.wire.proto.MetadataProto.GetInodeRequest;
import org.keelfs.wire.proto.MetadataProto.KeptPin;
import org.keelfs.wire.proto.MetadataProto.LayoutReply;
import org.keelfs.wire.proto.MetadataProto.LayoutRequest;
import org.keelfs.wire.proto.MetadataProto.LayoutWant;
import org.keelfs.wire.proto.MetadataProto.LockReply;
import org.keelfs.wire.proto.MetadataProto.LockRequest;
import org.keelfs.wire.proto.MetadataProto.LookupRequest;
import org.keelfs.wire.proto.MetadataProto.ReadDirectoryRequest;
import org.keelfs.wire.proto.MetadataProto.ReclaimLeasesRequest;
import org.keelfs.wire.proto.MetadataProto.ReturnLeaseRequest;
import org.keelfs.wire.proto.MetadataProto.ReturnLeasesRequest;
import org.keelfs.wire.proto.MetadataProto.SealedReply;
import org.keelfs.wire.proto.MetadataProto.SealedRequest;
import org.keelfs.wire.proto.MetadataProto.StatfsRequest;
import org.keelfs.wire.proto.MetadataProto.SubmitRequest;
import org.keelfs.wire.proto.MetadataProto.TakeOverReply;
import org.keelfs.wire.proto.MetadataProto.TakeOverRequest;
import org.keelfs.wire.proto.MetadataProto.UnusedChunk;

/**
 * Finds the session of each call of a mount, and passes the call to the service that handles it.
 *
 * @param statfs handles STATFS for the volume with this number
 */
public record MountService(
        MetadataLog log,
        SessionGate gate,
        SessionService sessions,
        ReadService reads,
        SubmitService submits,
        Layouts layouts,
        LockDriver locks,
        ResumeService resumes,
        ObjIntConsumer<RpcRequest> statfs) {
    private interface SessionCall<M> {
        void answer(RpcRequest rpc, Session session, M request);
    }

    /** Adds the calls that this service handles. */
    public void addTo(RpcRoutes routes) {
        routes.add(Rpcs.OPEN_SESSION, sessions::open);
        routes.add(Rpcs.CLAIM_SESSION, (rpc, request) -> sessions.claim(rpc, request, gate));
        add(routes, Rpcs.TAKE_OVER, TakeOverRequest::getSession, this::takeOver);
        routes.add(Rpcs.RENEW, sessions::renew);
        routes.add(Rpcs.CLOSE_SESSION, sessions::close);
        routes.add(Rpcs.RECLAIM_LEASES, this::reclaim);
        addReads(routes);
        resumes.addTo(routes);

        add(routes, Rpcs.SUBMIT, SubmitRequest::getSession, submits::submit);

        add(routes, Rpcs.RETURN_LEASE, ReturnLeaseRequest::getSession, sessions::returnLease);
        add(routes, Rpcs.RETURN_LEASES, ReturnLeasesRequest::getSession, sessions::returnLeases);
        add(routes, Rpcs.LAYOUT, LayoutRequest::getSession, this::layout);
        add(routes, Rpcs.SEALED, SealedRequest::getSession, this::sealed);
        routes.add(Rpcs.LOCK, this::lock);
        add(
                routes,
                Rpcs.STATFS,
                StatfsRequest::getSession,
                (rpc, session, _) -> statfs.accept(rpc, session.volume()));
    }

    private void addReads(RpcRoutes routes) {
        add(routes, Rpcs.ACQUIRE_LEASE, AcquireLeaseRequest::getSession, reads::acquire);
        add(routes, Rpcs.ACQUIRE_LEASES, AcquireLeasesRequest::getSession, reads::acquireMany);
        add(routes, Rpcs.LOOKUP, LookupRequest::getSession, reads::lookup);
        add(routes, Rpcs.GET_INODE, GetInodeRequest::getSession, reads::getInode);
        add(routes, Rpcs.READ_DIRECTORY, ReadDirectoryRequest::getSession, reads::readDirectory);
    }

    private <M extends Message> void add(
            RpcRoutes routes, Rpc<M, ?> method, ToLongFunction<M> sessionOf, SessionCall<M> call) {
        routes.add(
                method,
                (rpc, request) ->
                        call.answer(
                                rpc,
                                sessions.require(rpc, sessionOf.applyAsLong(request)),
                                request));
    }

    private void takeOver(RpcRequest rpc, Session session, TakeOverRequest request) {
        sessions.requireReclaimed(session);
        var reply = TakeOverReply.newBuilder();
        request.getInodesList()
                .forEach(inode -> reply.addLeases(reads.describeKept(session, new InodeId(inode))));
        if (request.getWantsPins()) {
            reply.addAllPins(log.read(tables -> pins(tables, session)));
        }
        CallReplies.send(rpc, log.syncRead().thenApply(_ -> reply.build()));
    }

    private static List<KeptPin> pins(Tables tables, Session session) {
        return Stream.concat(
                        tables.provisionalPinsOf(session.id()).stream(),
                        tables.pinsOf(session.id(), MessageLimits.KEPT_PINS_MAX).stream())
                .distinct()
                .limit(MessageLimits.KEPT_PINS_MAX)
                .map(
                        inode ->
                                KeptPin.newBuilder()
                                        .setInode(inode.value())
                                        .setUnnamedBytes(
                                                tables.inode(inode) instanceof InodeRow row
                                                                && row.attributes().linkCount() == 0
                                                        ? row.attributes().size()
                                                        : -1)
                                        .build())
                .toList();
    }

    private void reclaim(RpcRequest rpc, ReclaimLeasesRequest request) {
        Session session = sessions.requireReclaiming(rpc, request.getSession());
        sessions.requireAsked(request.getSession(), request.getServerIncarnation());
        if (resumes.isResuming(session)) {
            resumes.judge(rpc, session, request);
        } else {
            reads.reclaim(rpc, session, request);
        }
    }

    /** Handles a lock request. A file that a mount has just created may have no row yet. */
    private void lock(RpcRequest rpc, LockRequest request) {
        Session session =
                request.hasReclaim()
                        ? sessions.requireReclaiming(rpc, request.getSession())
                        : sessions.require(rpc, request.getSession());
        if (request.getServerIncarnation() != 0) {
            sessions.requireAsked(request.getSession(), request.getServerIncarnation());
        }
        var inode = new InodeId(request.getInode());
        if (log.read(t -> NamespaceReads.isOfOtherVolume(t, session.volume(), inode))) {
            throw new RpcException(RpcStatus.REFUSED, inode + " is in another volume");
        }
        boolean forbidden = !mayLock(session, inode, request);
        if (!forbidden) {
            locks.releaseFalseClaims(session, request, gate::isUnprivileged)
                    .forEach(gate::evictForFalseLock);
        }
        long incarnation = sessions.incarnationOf(session.id());
        if (forbidden || resumes.hasLostLocks(session, inode, request.getOnlyShared())) {
            locks.refuse(rpc, request, incarnation);

        } else if (!request.hasLock()
                || resumes.isEpochRecordedElse(
                        rpc,
                        inode,
                        request.getLock().getLock().getExclusive(),
                        () -> lock(rpc, request))) {
            var reply = LockReply.newBuilder();
            if (request.hasUnlock() && request.hasReturned()) {
                reply.setReturned(sessions.onReturn(session, request.getReturned()));
            }
            locks.request(rpc, session, request, incarnation, reply);
        }
    }

    /**
     * A lock needs permission to read the file. A session that has lost this permission can still
     * release its locks, and can reclaim them if it has kept the file pinned since.
     */
    private boolean mayLock(Session session, InodeId inode, LockRequest request) {
        boolean takes = request.hasLock() || request.hasTest() || request.hasReclaim();
        return !takes
                || !session.privileges().isUnprivileged()
                || (request.hasReclaim() && log.read(t -> t.isPinReadable(inode, session.id())))
                || gate.refusalOrEarly(session, inode, Use.READ) == null;
    }

    private CompletableFuture<?> discard(Session session, List<UnusedChunk> chunks) {
        List<ChunkChange> changes = new ArrayList<>();
        for (UnusedChunk unused : chunks) {
            changes.add(
                    new ChunkChange.Discard(
                            session.id(),
                            new InodeId(unused.getInode()),
                            unused.getWrappedKey().toByteArray()));
        }
        return changes.isEmpty()
                ? CompletableFuture.completedFuture(changes)
                : log.submitSynced(new ChunkTransaction(changes));
    }

    private void layout(RpcRequest rpc, Session session, LayoutRequest request) {
        for (LayoutWant want : request.getWantsList()) {
            if (want.getShared()) {
                session.onSharedEpoch();
            }
            if (session.privileges().isUnprivileged() && want.getNewEpoch() && !want.getWrite()) {
                gate.budgets().takeEpoch(rpc.callerName(), want.getInode(), want.getChunkIndex());
            }
        }
        var discarded = discard(session, request.getUnusedList());
        CallReplies.send(
                rpc,
                layouts.layout(ReadService.asker(session), request)
                        .thenApply(reply -> audited(session, request, reply))
                        .thenCompose(this::delayIfUnleased)
                        .thenCombine(discarded, (reply, _) -> reply));
    }

    private LayoutReply audited(Session session, LayoutRequest request, LayoutReply reply) {
        for (int i = 0; i < reply.getLayoutsCount(); i++) {
            LayoutWant want = request.getWants(i);
            if (reply.getLayouts(i).getErrno() != 0) {
                gate.onRefused(
                        session,
                        new InodeId(want.getInode()),
                        want.getWrite() || want.getShared() ? Use.WRITE : Use.READ,
                        Errno.of(reply.getLayouts(i).getErrno()));
            }
        }
        return reply;
    }

    /**
     * Delays a reply with ENOLCK until the log is synced. The lease on a new file is granted when
     * its creation is durable, so the mount's retry then finds it.
     */
    private CompletableFuture<LayoutReply> delayIfUnleased(LayoutReply reply) {
        return reply.getLayoutsList().stream()
                        .anyMatch(one -> one.getErrno() == Errno.ENOLCK.number())
                ? log.syncRead().thenApply(_ -> reply)
                : CompletableFuture.completedFuture(reply);
    }

    private void sealed(RpcRequest rpc, Session session, SealedRequest request) {
        CallReplies.send(
                rpc,
                layouts.sealed(
                                session.id(),
                                session.privileges(),
                                new ChunkId(request.getChunk()),
                                request.getEpoch())
                        .thenApply(
                                accepted ->
                                        SealedReply.newBuilder().setAccepted(accepted).build()));
    }
}
