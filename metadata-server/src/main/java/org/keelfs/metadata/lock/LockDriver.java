package org.keelfs.metadata.lock;

import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Clock;
import org.keelfs.lease.LeaseMode;
import org.keelfs.lock.LockOp;
import org.keelfs.lock.LockResult;
import org.keelfs.metadata.lock.table.LockEffects;
import org.keelfs.metadata.lock.table.LockTable;
import org.keelfs.metadata.session.Sessions;
import org.keelfs.metadata.session.Sessions.Session;
import org.keelfs.model.InodeId;
import org.keelfs.model.Leasable;
import org.keelfs.model.SessionId;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcPeer;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;
import org.keelfs.wire.LockCodec;
import org.keelfs.wire.proto.MetadataProto.LockNoticeRequest;
import org.keelfs.wire.proto.MetadataProto.LockProof;
import org.keelfs.wire.proto.MetadataProto.LockReply;
import org.keelfs.wire.proto.MetadataProto.LockRequest;
import org.keelfs.wire.proto.MetadataProto.LockStatus;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Connects the table of file locks to the network: it replies to lock requests, and sends the
 * table's notices to sessions. A lock lives as long as its session, and the lease table decides how
 * long that is. Confined to the service's executor.
 */
public final class LockDriver implements LockEffects {
    private static final Logger LOG = LoggerFactory.getLogger(LockDriver.class);

    /**
     * A mount acknowledges a notice at once. A lost notice does no harm, because waiting sessions
     * repeat their requests.
     */
    private static final long NOTICE_TIMEOUT_MS = 5_000;

    private final LockTable table;
    private final LockProofs proofs;
    private final Sessions sessions;
    private final Clock clock;

    public LockDriver(LockTable table, LockProofs proofs, Sessions sessions, Clock clock) {
        this.proofs = proofs;
        this.table = table;
        this.sessions = sessions;
        this.clock = clock;
    }

    /**
     * Handles a lock request and replies to it.
     *
     * @param incarnation the server's incarnation, as the session sees it
     * @param reply has the parts of the reply that are not about locks
     */
    public void request(
            RpcRequest rpc,
            Session session,
            LockRequest request,
            long incarnation,
            LockReply.Builder reply) {
        LockOp op = decoded(request);
        LockResult answer =
                table.onRequest(
                        session.id(),
                        request.getSequence(),
                        new InodeId(request.getInode()),
                        op,
                        clock.nanoTime(),
                        this);
        if (answer.status() == LockResult.Status.GRACE) {
            rpc.fail(RpcStatus.BUSY, "locks are being reclaimed, or too many are held");
            return;
        }
        var inode = new InodeId(request.getInode());
        reply.mergeFrom(LockCodec.encode(answer, incarnation));
        if (op instanceof LockOp.Reclaim claim) {
            if (answer.status() == LockResult.Status.DONE
                    && session.privileges().isUnprivileged()) {
                proofs.onReclaimed(
                        session.id(),
                        inode,
                        proofs.rank(session.id(), inode, claim, request.getProof()));
            }
        } else if (proofs.issue(session.id(), inode) instanceof LockProof proof) {
            reply.setProof(proof);
        }
        rpc.reply(reply.build());
    }

    /**
     * Refuses a request of a session that lacks permission to lock this file. The application gets
     * ENOLCK.
     */
    public void refuse(RpcRequest rpc, LockRequest request, long incarnation) {
        LockStatus status = request.hasReclaim() ? LockStatus.LOCK_LOST : LockStatus.LOCK_TOO_MANY;
        rpc.reply(
                LockReply.newBuilder().setStatus(status).setServerIncarnation(incarnation).build());
    }

    /**
     * See {@link LockTable#releaseFalseClaims}. Returns an empty list for other requests.
     *
     * @param isUnprivileged tells the sessions whose claims always yield to one with the role root
     */
    public List<SessionId> releaseFalseClaims(
            Session session, LockRequest request, Predicate<SessionId> isUnprivileged) {
        if (!(request.hasReclaim() && decoded(request) instanceof LockOp.Reclaim reclaim)) {
            return List.of();
        }
        var inode = new InodeId(request.getInode());
        Predicate<SessionId> lies = isUnprivileged;
        if (session.privileges().isUnprivileged()) {
            long rank = proofs.rank(session.id(), inode, reclaim, request.getProof());
            lies = other -> !other.equals(session.id()) && proofs.isBelow(other, inode, rank);
        }
        return table.releaseFalseClaims(session.id(), inode, reclaim, lies, clock.nanoTime(), this);
    }

    private static LockOp decoded(LockRequest request) {
        try {
            return LockCodec.decode(request);
        } catch (IllegalArgumentException e) {
            throw new RpcException(RpcStatus.REFUSED, String.valueOf(e.getMessage()));
        }
    }

    /** Releases a session's locks once its end is recorded. */
    public void sessionEnded(SessionId session) {
        table.onSessionEnd(session, this);
    }

    /** See {@link LockTable#onSuspended}. */
    public void suspended(SessionId session) {
        table.onSuspended(session, this);
    }

    /** See {@link LockTable#onResumed}. */
    public void resumed(SessionId session) {
        table.onResumed(session, clock.nanoTime(), this);
    }

    /** Whether the session has locks on this inode, or their delegation. */
    public boolean holds(SessionId session, InodeId inode) {
        return table.holders(inode).contains(session);
    }

    public void tick() {
        table.onTick(clock.nanoTime());
    }

    // ---- effects ----

    @Override
    public void recall(SessionId holder, Leasable locks, long generation, LeaseMode keep) {
        send(
                holder,
                LockNoticeRequest.newBuilder().setInode(locks.inode().value()).setHandOver(true));
    }

    @Override
    public void askAgain(SessionId session, InodeId inode) {
        send(session, LockNoticeRequest.newBuilder().setInode(inode.value()));
    }

    @Override
    public void waitEnded(SessionId session, InodeId inode, long waiter, boolean granted) {
        var notice =
                LockNoticeRequest.newBuilder()
                        .setInode(inode.value())
                        .setWaiter(waiter)
                        .setGranted(granted);
        if (granted && proofs.issue(session, inode) instanceof LockProof proof) {
            notice.setProof(proof);
        }
        send(session, notice);
    }

    private void send(SessionId to, LockNoticeRequest.Builder notice) {
        Session session = sessions.find(to);
        RpcPeer peer = session == null ? null : session.peer();
        if (peer == null) {
            return; // Recalls are repeated, and a waiting session asks again by itself.
        }
        var _ =
                peer.call(
                                Rpcs.LOCK_NOTICE,
                                notice.setSession(to.value()).build(),
                                List.of(),
                                NOTICE_TIMEOUT_MS)
                        .whenComplete((reply, failure) -> onSent(to, reply, failure));
    }

    private static void onSent(
            SessionId to, @Nullable RpcReply reply, @Nullable Throwable failure) {
        if (reply != null) {
            reply.release();
        } else if (failure != null) {
            LOG.debug("Session {} did not take a notice about locks: {}", to, failure.getMessage());
        }
    }
}
