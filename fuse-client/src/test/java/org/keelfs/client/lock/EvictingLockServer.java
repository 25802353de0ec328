package org.keelfs.client.lock;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.MessageLite;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.client.meta.Replies;
import org.keelfs.lease.LeaseMode;
import org.keelfs.lock.LockOp;
import org.keelfs.lock.LockResult;
import org.keelfs.lock.LockTableConfig;
import org.keelfs.metadata.lease.table.LeaseEffects;
import org.keelfs.metadata.lease.table.LeaseState;
import org.keelfs.metadata.lease.table.LeaseTable;
import org.keelfs.metadata.lease.table.LeaseTableConfig;
import org.keelfs.metadata.lock.table.LockEffects;
import org.keelfs.metadata.lock.table.LockTable;
import org.keelfs.model.InodeId;
import org.keelfs.model.Leasable;
import org.keelfs.model.SessionId;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.wire.LockCodec;
import org.keelfs.wire.proto.MetadataProto.LockNoticeRequest;
import org.keelfs.wire.proto.MetadataProto.LockRequest;
import org.keelfs.wire.proto.MetadataProto.OpenSessionReply;
import org.keelfs.wire.proto.MetadataProto.RenewReply;

/**
 * The locks of a metadata server for one mount, whose session it evicts when told, and for another
 * session, that of the test. Notices lie here until they are taken. Guarded by itself.
 */
final class EvictingLockServer implements RpcCaller, LockEffects, LeaseEffects {
    private static final SessionId OTHER = new SessionId(1_000);
    private static final long INCARNATION = 1;

    private static final long SECOND = 1_000_000_000L;

    private final LeaseTable leases =
            new LeaseTable(
                    new LeaseTableConfig(
                            30 * SECOND,
                            5 * SECOND,
                            30 * SECOND,
                            600 * SECOND,
                            5 * SECOND,
                            100_000,
                            1_000_000,
                            1L << 60),
                    0,
                    () -> 0);
    private final LockTable table =
            new LockTable(LockTableConfig.forHeap(160 << 20), leases, id -> id);
    private final List<LockNoticeRequest> notices = new ArrayList<>();
    private final int termMs;
    private long session;
    private long otherSequence;
    private boolean evicted;
    private int refused;
    private @Nullable CompletableFuture<Void> opening;
    private boolean losesAnswer;

    EvictingLockServer(int termMs) {
        this.termMs = termMs;
        leases.onOpen(OTHER, System.nanoTime());
    }

    synchronized void evict() {
        evicted = true;
        leases.onEvicted(new SessionId(session), System.nanoTime(), this);
        table.onSessionEnd(new SessionId(session), this);
    }

    /** The next session is opened when this is completed. */
    synchronized CompletableFuture<Void> holdNextSession() {
        opening = new CompletableFuture<>();
        return opening;
    }

    /** The next request takes effect, but its answer is lost. */
    synchronized void loseNextAnswer() {
        losesAnswer = true;
    }

    synchronized boolean isAnswerLost() {
        return !losesAnswer;
    }

    /** Requests that came in the name of a session that is gone. */
    synchronized int refused() {
        return refused;
    }

    synchronized int waitCount() {
        return table.waitCount();
    }

    synchronized List<LockNoticeRequest> takeNotices() {
        var taken = List.copyOf(notices);
        notices.clear();
        return taken;
    }

    /** What the other session is answered. */
    @CanIgnoreReturnValue
    synchronized LockResult.Status other(InodeId inode, LockOp op) {
        return table.onRequest(OTHER, ++otherSequence, inode, op, System.nanoTime(), this).status();
    }

    static SessionId otherSession() {
        return OTHER;
    }

    @Override
    public synchronized CompletableFuture<RpcReply> call(
            Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
        return switch (method.name()) {
            case "OPEN_SESSION" -> {
                var at = opening == null ? CompletableFuture.<Void>completedFuture(null) : opening;
                opening = null;
                yield at.thenCompose(_ -> Replies.of(open()));
            }
            case "LOCK" -> lock((LockRequest) body);
            case "RENEW" -> Replies.of(RenewReply.getDefaultInstance());
            default -> Replies.failed(RpcStatus.REFUSED);
        };
    }

    private synchronized OpenSessionReply open() {
        session++;
        leases.onOpen(new SessionId(session), System.nanoTime());
        evicted = false;
        return Replies.opened(session)
                .setLeaseTermMs(termMs)
                .setRenewMs(600_000)
                .setServerIncarnation(INCARNATION)
                .build();
    }

    private CompletableFuture<RpcReply> lock(LockRequest request) {
        if (evicted || request.getSession() != session) {
            refused++;
            return Replies.failed(RpcStatus.SESSION_GONE);
        }
        LockResult answer =
                table.onRequest(
                        new SessionId(session),
                        request.getSequence(),
                        new InodeId(request.getInode()),
                        LockCodec.decode(request),
                        System.nanoTime(),
                        this);
        if (losesAnswer) {
            losesAnswer = false;
            return new CompletableFuture<>();
        }
        return Replies.of(LockCodec.encode(answer, INCARNATION));
    }

    @Override
    public void recall(SessionId holder, Leasable locks, long generation, LeaseMode keep) {}

    @Override
    public void askAgain(SessionId session, InodeId inode) {}

    @Override
    public void waitEnded(SessionId to, InodeId inode, long waiter, boolean granted) {
        notices.add(
                LockNoticeRequest.newBuilder()
                        .setSession(to.value())
                        .setInode(inode.value())
                        .setWaiter(waiter)
                        .setGranted(granted)
                        .build());
    }

    @Override
    public void granted(long token, List<LeaseState> states) {}

    @Override
    public void refused(long token) {}

    @Override
    public void evict(SessionId id, String why) {}
}
