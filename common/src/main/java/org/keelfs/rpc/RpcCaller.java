package org.keelfs.rpc;

import com.google.protobuf.Message;
import com.google.protobuf.MessageLite;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.Consumer;
import org.keelfs.buffer.PayloadBuffer;

/** A receiver of calls: a pool of connections to one peer, or the other end of one connection. */
public interface RpcCaller {
    /**
     * Sends a call. Never blocks: if too many bytes are already in flight to this peer, the call
     * fails with BUSY.
     *
     * <p>The future completes on an event loop, which must not be blocked. Its value is an {@link
     * RpcReply} that the caller releases; its failure is an {@link RpcException}. Cancelling the
     * future cancels the call at the peer.
     *
     * @param body a message of the call's request type
     * @param payload buffers that are sent in order after the body, without copying; the call takes
     *     ownership of one reference to each, even if it fails
     * @param timeoutMs measured from now, and restarted whenever the connection makes progress; it
     *     is also sent to the peer
     */
    CompletableFuture<RpcReply> call(
            Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs);

    /**
     * Sends a call without payload, for a caller that must process the reply in order with the
     * other messages of the connection.
     *
     * @param onReply receives the reply before the future completes, and before any later message
     *     of the same connection is handled; it runs on the event loop and must not block
     */
    default CompletableFuture<RpcReply> call(
            Rpc<?, ?> method, MessageLite body, long timeoutMs, Consumer<RpcReply> onReply) {
        return call(method, body, List.of(), timeoutMs)
                .thenApply(
                        reply -> {
                            onReply.accept(reply);
                            return reply;
                        });
    }

    /**
     * Sends a call without payload, and decodes its reply on an event loop. Never blocks. The cause
     * of a failure is an {@link RpcException}.
     *
     * @param timeoutMs the time without progress after which the call fails with DEADLINE
     */
    default <Q extends Message, R extends Message> CompletableFuture<R> call(
            Rpc<Q, R> rpc, Q request, long timeoutMs) {
        return call(rpc, request, List.of(), timeoutMs).thenApply(reply -> reply.take(rpc));
    }

    /**
     * Sends a call without payload once, and waits for its reply.
     *
     * @throws RpcException if the call fails
     */
    default <Q extends Message, R extends Message> R callAndWait(
            Rpc<Q, R> rpc, Q request, long timeoutMs) throws InterruptedException {
        try {
            return call(rpc, request, List.of(), timeoutMs).get().take(rpc);
        } catch (ExecutionException e) {
            if (e.getCause() instanceof RpcException failure) {
                throw failure;
            }
            throw new IllegalStateException(e);
        }
    }
}
