package org.keelfs.rpc;

import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.keelfs.base.FairBudget;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.wire.FieldLimits;
import org.keelfs.wire.FrameCodec;
import org.keelfs.wire.proto.RpcProto.RpcHeader;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A call received from a peer. It charges the memory of the request and of the reply to the peer's
 * budgets, and ensures that at most one reply is sent. Any thread may reply. Thread-safe.
 */
final class IncomingCall implements RpcRequest {
    private static final Logger LOG = LoggerFactory.getLogger(IncomingCall.class);

    /** Heap bytes that a waiting call needs in addition to its message. */
    private static final int CALL_BYTES = 1_024;

    private final Link link;
    private final long id;
    private final Rpc<?, ?> method;
    private final byte[] body;
    private final PayloadBuffer payload;
    private final long deadlineNs;
    private final int frameLength;
    private final AtomicBoolean answered = new AtomicBoolean();
    private volatile boolean cancelled;

    /** The share that this call has taken of {@link PeerBudgets#requests}. */
    private final AtomicLong heapBytes = new AtomicLong();

    IncomingCall(
            Link link,
            long id,
            Rpc<?, ?> method,
            byte[] body,
            PayloadBuffer payload,
            long deadlineNs,
            int frameLength) {
        this.link = link;
        this.id = id;
        this.method = method;
        this.body = body;
        this.payload = payload;
        this.deadlineNs = deadlineNs;
        this.frameLength = frameLength;
    }

    long id() {
        return id;
    }

    int frameLength() {
        return frameLength;
    }

    void onCancel() {
        cancelled = true;
    }

    @Override
    public Rpc<?, ?> method() {
        return method;
    }

    @Override
    public <M extends MessageLite> M decode(Parser<M> parser) {
        try {
            if (link.isChecked()) {
                reserve(CALL_BYTES + FieldLimits.check(body, parser));
                return FieldLimits.decode(body, parser);
            }
            return parser.parseFrom(body);
        } catch (IOException e) {
            throw new RpcException(RpcStatus.REFUSED, "bad " + method + ": " + e.getMessage());
        }
    }

    /**
     * Reserves heap from the peer's budget until the call is replied to. Closing the connection
     * does not release it, because the call may still be waiting.
     */
    @Override
    public void reserve(long bytes) {
        if (answered.get()) {
            return;
        }
        if (!link.budgets().requests().take(link.subject(), bytes)) {
            throw new RpcException(RpcStatus.BUSY, "too many calls of this certificate wait");
        }
        heapBytes.addAndGet(bytes);
    }

    @Override
    public PayloadBuffer payload() {
        return payload;
    }

    @Override
    public RpcPeer peer() {
        return link;
    }

    @Override
    public long deadlineNs() {
        return deadlineNs;
    }

    @Override
    public void tellProgress() {
        link.tellProgress(id);
    }

    @Override
    public boolean isCancelled() {
        return cancelled;
    }

    @Override
    public void reply(MessageLite reply, List<PayloadBuffer> pieces) {
        if (!takeAnswer()) {
            EncodedFrame.releaseAll(pieces);
            return;
        }
        if (cancelled) {
            EncodedFrame.releaseAll(pieces);
            link.abandon(this);
            return;
        }
        // Charge the reply too, because thousands of small calls may be waiting and then all get
        // large replies at once.
        int bytes = link.isChecked() ? reply.getSerializedSize() : 0;
        FairBudget replies = link.budgets().replies();
        if (bytes > 0 && !replies.take(link.subject(), bytes)) {
            EncodedFrame.releaseAll(pieces);
            link.close("the peer does not read its replies");
            link.abandon(this);
            return;
        }
        Runnable giveBack = () -> replies.giveBack(link.subject(), bytes);
        var header =
                RpcHeader.newBuilder()
                        .setKind(RpcHeader.Kind.REPLY)
                        .setId(id)
                        .setBodyLength(reply.getSerializedSize())
                        .build();
        EncodedFrame frame;
        try {
            frame = EncodedFrame.of(link.allocator(), header, reply, pieces);
        } catch (RpcException e) {
            LOG.error("the reply to {} of {} cannot be sent: {}", method, link, e.getMessage());
            frame = failure(e.status(), e.getMessage());
        } catch (OutOfMemoryError e) {
            // Direct memory is exhausted while peers hold it. The server's own state is intact.
            giveBack.run();
            link.close("there is no memory for a reply");
            link.abandon(this);
            return;
        }
        if (bytes > 0) {
            frame.whenGone(giveBack);
        }
        link.answer(this, frame);
    }

    @Override
    public void fail(RpcStatus status, String message) {
        if (takeAnswer()) {
            if (cancelled) {
                link.abandon(this);
            } else {
                link.answer(this, failure(status, message));
            }
        }
    }

    private EncodedFrame failure(RpcStatus status, @org.jspecify.annotations.Nullable String text) {
        return failure(link, id, status, String.valueOf(text));
    }

    /** Builds the reply frame that reports a failure. */
    static EncodedFrame failure(Link link, long id, RpcStatus status, String text) {
        var header =
                RpcHeader.newBuilder()
                        .setKind(RpcHeader.Kind.REPLY)
                        .setId(id)
                        .setStatus(status.ordinal())
                        .setError(FrameCodec.shortened(text))
                        .build();
        return EncodedFrame.of(link.allocator(), header);
    }

    private boolean takeAnswer() {
        if (!answered.compareAndSet(false, true)) {
            LOG.error("a second reply to {} of {}: dropped", method, link);
            return false;
        }
        payload.release();
        long bytes = heapBytes.getAndSet(0);
        if (bytes > 0) {
            link.budgets().requests().giveBack(link.subject(), bytes);
        }
        return true;
    }
}
