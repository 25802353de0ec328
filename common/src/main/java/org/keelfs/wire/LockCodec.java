package org.keelfs.wire;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.lock.LockKind;
import org.keelfs.lock.LockOp;
import org.keelfs.lock.LockOwner;
import org.keelfs.lock.LockResult;
import org.keelfs.lock.RangeLock;
import org.keelfs.model.SessionId;
import org.keelfs.wire.proto.MetadataProto.LockReply;
import org.keelfs.wire.proto.MetadataProto.LockRequest;
import org.keelfs.wire.proto.MetadataProto.LockSet;
import org.keelfs.wire.proto.MetadataProto.LockStatus;
import org.keelfs.wire.proto.MetadataProto.LockValue;
import org.keelfs.wire.proto.MetadataProto.LockWanted;

/** Converts file lock operations and their results to and from protobuf messages. */
public final class LockCodec {
    private LockCodec() {}

    /** Puts an operation into a request. */
    public static void encode(LockOp op, LockRequest.Builder request) {
        switch (op) {
            case LockOp.Lock lock ->
                    request.setLock(
                            LockWanted.newBuilder()
                                    .setLock(encode(lock.range()))
                                    .setWaits(lock.waits())
                                    .setWaiter(lock.waiter()));
            case LockOp.Unlock unlock -> request.setUnlock(encode(unlock.range()));
            case LockOp.Test test -> request.setTest(encode(test.range()));
            case LockOp.Cancel cancel ->
                    request.setCancel(
                            LockWanted.newBuilder()
                                    .setLock(encode(cancel.range()))
                                    .setWaiter(cancel.waiter()));
            case LockOp.HandOver handOver -> request.setHandOver(set(handOver.locks(), false));
            case LockOp.Keep keep -> request.setKeep(set(keep.locks(), false));
            case LockOp.Reclaim reclaim ->
                    request.setReclaim(set(reclaim.locks(), reclaim.delegated()));
        }
    }

    /** Encodes the locks of one inode, and whether their session grants them itself. */
    public static LockSet set(List<RangeLock> locks, boolean delegated) {
        LockSet.Builder set = LockSet.newBuilder().setDelegated(delegated);
        locks.forEach(lock -> set.addLocks(encode(lock)));
        return set.build();
    }

    /**
     * The operation of a request. Its owners always belong to the session that sent the request.
     *
     * @throws IllegalArgumentException when the request has no operation or no valid range
     */
    public static LockOp decode(LockRequest request) {
        var session = new SessionId(request.getSession());
        return switch (request.getOpCase()) {
            case LOCK ->
                    new LockOp.Lock(
                            decode(session, request.getLock().getLock()),
                            request.getLock().getWaits(),
                            request.getLock().getWaiter());
            case UNLOCK -> new LockOp.Unlock(decode(session, request.getUnlock()));
            case TEST -> new LockOp.Test(decode(session, request.getTest()));
            case CANCEL ->
                    new LockOp.Cancel(
                            decode(session, request.getCancel().getLock()),
                            request.getCancel().getWaiter());
            case HAND_OVER -> new LockOp.HandOver(locks(session, request.getHandOver()));
            case KEEP -> new LockOp.Keep(locks(session, request.getKeep()));
            case RECLAIM ->
                    new LockOp.Reclaim(
                            locks(session, request.getReclaim()),
                            request.getReclaim().getDelegated());
            case OP_NOT_SET ->
                    throw new IllegalArgumentException("a lock request without an operation");
        };
    }

    /** Decodes a set of locks that belong to this session. */
    public static List<RangeLock> locks(SessionId session, LockSet set) {
        return set.getLocksList().stream().map(value -> decode(session, value)).toList();
    }

    /** Encodes a held or requested lock. */
    public static LockValue encode(RangeLock lock) {
        return LockValue.newBuilder()
                .setSession(lock.owner().session().value())
                .setFlock(lock.owner().kind() == LockKind.FLOCK)
                .setOwner(lock.owner().number())
                .setExclusive(lock.exclusive())
                .setStart(lock.start())
                .setEnd(lock.end())
                .setProcess(lock.process())
                .build();
    }

    /**
     * Decodes a lock that belongs to this session.
     *
     * @throws IllegalArgumentException if its range is not valid
     */
    public static RangeLock decode(SessionId session, LockValue value) {
        LockKind kind = value.getFlock() ? LockKind.FLOCK : LockKind.POSIX;
        if (value.getStart() < 0 || value.getEnd() < value.getStart()) {
            throw new IllegalArgumentException("a lock without a valid range");
        }
        return new RangeLock(
                new LockOwner(session, kind, value.getOwner()),
                value.getExclusive(),
                value.getStart(),
                value.getEnd(),
                value.getProcess());
    }

    /**
     * Encodes a result as a reply. GRACE has no reply, because the call itself fails with BUSY in
     * that case.
     */
    public static LockReply encode(LockResult answer, long serverIncarnation) {
        LockReply.Builder reply =
                LockReply.newBuilder()
                        .setStatus(encode(answer.status()))
                        .setDelegated(answer.delegated())
                        .setServerIncarnation(serverIncarnation);
        if (answer.conflict() != null) {
            reply.setConflict(encode(answer.conflict()));
        }
        return reply.build();
    }

    private static LockStatus encode(LockResult.Status status) {
        return switch (status) {
            case DONE -> LockStatus.LOCK_DONE;
            case CONFLICT -> LockStatus.LOCK_CONFLICT;
            case WAITING -> LockStatus.LOCK_WAITING;
            case RECALLING -> LockStatus.LOCK_RECALLING;
            case DEADLOCK -> LockStatus.LOCK_DEADLOCK;
            case CANCELLED -> LockStatus.LOCK_CANCELLED;
            case TOO_MANY -> LockStatus.LOCK_TOO_MANY;
            case STALE -> LockStatus.LOCK_STALE;
            case LOST -> LockStatus.LOCK_LOST;
            case GRACE -> throw new IllegalArgumentException("GRACE is no reply");
        };
    }

    /** Decodes the result in a reply, or returns null if this release does not know its status. */
    public static @Nullable LockResult decode(LockReply reply) {
        LockResult.Status status =
                switch (reply.getStatus()) {
                    case LOCK_DONE -> LockResult.Status.DONE;
                    case LOCK_CONFLICT -> LockResult.Status.CONFLICT;
                    case LOCK_WAITING -> LockResult.Status.WAITING;
                    case LOCK_RECALLING -> LockResult.Status.RECALLING;
                    case LOCK_DEADLOCK -> LockResult.Status.DEADLOCK;
                    case LOCK_CANCELLED -> LockResult.Status.CANCELLED;
                    case LOCK_TOO_MANY -> LockResult.Status.TOO_MANY;
                    case LOCK_STALE -> LockResult.Status.STALE;
                    case LOCK_LOST -> LockResult.Status.LOST;
                    case LOCK_UNKNOWN, UNRECOGNIZED -> null;
                };
        if (status == null) {
            return null;
        }
        RangeLock conflict =
                reply.hasConflict()
                        ? decode(
                                new SessionId(reply.getConflict().getSession()),
                                reply.getConflict())
                        : null;
        return new LockResult(status, conflict, reply.getDelegated());
    }
}
