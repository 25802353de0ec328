package org.keelfs.metadata.monitor;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcHandler;
import org.keelfs.rpc.RpcPeer;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.security.tls.Role;

/**
 * Lets the monitor and the dashboard call the metadata server's own services, with an
 * administrator's role but without a connection. Thread-safe.
 */
public final class OwnCalls {
    private static final long TIMEOUT_S = 60;

    /** The user of the dashboard for whom this thread calls. */
    static final ScopedValue<String> USER = ScopedValue.newInstance();

    private final RpcHandler service;

    public OwnCalls(RpcHandler service) {
        this.service = service;
    }

    private record OwnRequest(
            Rpc<?, ?> method,
            MessageLite body,
            CompletableFuture<MessageLite> answer,
            long startNs,
            String callerName)
            implements RpcRequest {
        @Override
        public <M extends MessageLite> M decode(Parser<M> parser) {
            try {
                return parser.parseFrom(body.toByteString());
            } catch (InvalidProtocolBufferException e) {
                throw new RpcException(RpcStatus.REFUSED, method + " has another body");
            }
        }

        @Override
        public PayloadBuffer payload() {
            throw new RpcException(RpcStatus.REFUSED, method + " has no payload here");
        }

        @Override
        public RpcPeer peer() {
            throw new RpcException(RpcStatus.REFUSED, method + " needs a certificate");
        }

        @Override
        public Role role() {
            return Role.ADMIN;
        }

        @Override
        public long deadlineNs() {
            return startNs + TimeUnit.SECONDS.toNanos(TIMEOUT_S);
        }

        @Override
        public boolean isCancelled() {
            return answer.isDone();
        }

        @Override
        public void reply(MessageLite reply, List<PayloadBuffer> payload) {
            answer.complete(reply);
        }

        @Override
        public void fail(RpcStatus status, String message) {
            answer.completeExceptionally(new RpcException(status, message));
        }
    }

    /**
     * Makes a call and waits for the reply.
     *
     * @throws CompletionException with the failure of the call
     */
    <Q extends Message, R extends Message> R call(Rpc<Q, R> method, Q body) {
        var answer = new CompletableFuture<MessageLite>().orTimeout(TIMEOUT_S, TimeUnit.SECONDS);
        service.onRequest(
                new OwnRequest(method, body, answer, System.nanoTime(), USER.orElse("(server)")));
        return method.reply().cast(await(answer));
    }

    /** As {@code join}, but the end of the term interrupts the wait. */
    static <T> T await(CompletableFuture<T> future) {
        try {
            return future.get();
        } catch (ExecutionException e) {
            throw new CompletionException(e.getCause());
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            throw new CompletionException(
                    new RpcException(RpcStatus.UNREACHABLE, "the server does not lead any more"));
        }
    }
}
