package org.keelfs.rpc;

import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import java.util.List;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.security.tls.Role;

/**
 * A received call. It must be replied to exactly once, from any thread, immediately or later. The
 * transport releases the payload when the reply is given, so a handler that needs it longer must
 * retain it.
 */
public interface RpcRequest {
    Rpc<?, ?> method();

    /**
     * Decodes the body.
     *
     * @throws RpcException REFUSED if the body is malformed or exceeds its field limits, BUSY if
     *     the caller's other calls use too much memory
     */
    <M extends MessageLite> M decode(Parser<M> parser);

    /**
     * Charges additional heap to the caller's budget until this call is replied to.
     *
     * @throws RpcException BUSY if the caller's calls use too much memory
     */
    default void reserve(long heapBytes) {}

    /** Returns the raw bytes that follow the body. */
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

    /**
     * Returns whether the caller has cancelled or disconnected. A long-running handler should check
     * this periodically.
     */
    boolean isCancelled();

    /** Tells the caller that the call is still being processed, which restarts its timeout. */
    default void tellProgress() {}

    /** Replies with OK. Takes ownership of one reference to each payload buffer. */
    void reply(MessageLite body, List<PayloadBuffer> payload);

    /** Replies with OK and no payload. */
    default void reply(MessageLite body) {
        reply(body, List.of());
    }

    /** Replies with a failure. */
    void fail(RpcStatus status, String message);
}
