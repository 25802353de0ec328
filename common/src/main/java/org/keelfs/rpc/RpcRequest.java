package org.keelfs.rpc;

import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import java.util.List;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.security.tls.Role;

/**
 * A received call. It is answered exactly once, from any thread, now or later. The transport
 * releases the payload with the answer: a handler that needs it longer retains it.
 */
public interface RpcRequest {
    Rpc<?, ?> method();

    /**
     * The body.
     *
     * @throws RpcException REFUSED when the body is garbled or beyond the limits of its fields,
     *     BUSY when the caller's other calls take too much memory
     */
    <M extends MessageLite> M decode(Parser<M> parser);

    /**
     * Counts further heap for the caller, until this call is answered.
     *
     * @throws RpcException BUSY when the caller's calls take too much
     */
    default void reserve(long heapBytes) {}

    /** Raw bytes behind the body. */
    PayloadBuffer payload();

    /** The caller, as its certificate names it. */
    RpcPeer peer();

    /** Name of the caller, for the audit log. */
    default String callerName() {
        return peer().commonName();
    }

    /** Role of the caller. */
    default Role role() {
        return peer().role();
    }

    /** {@link System#nanoTime()} at which the caller stops waiting. */
    long deadlineNs();

    /** Whether the caller cancelled or disconnected. A long handler asks now and then. */
    boolean isCancelled();

    /** Tells the caller that the work goes on. The timeout of its call begins again. */
    default void tellProgress() {}

    /** Answers OK. Takes over one count of each payload piece. */
    void reply(MessageLite body, List<PayloadBuffer> payload);

    /** Answers OK without payload. */
    default void reply(MessageLite body) {
        reply(body, List.of());
    }

    /** Answers with a failure. */
    void fail(RpcStatus status, String message);
}
