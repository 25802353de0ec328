package org.keelfs.metadata.log;

import com.google.protobuf.Message;
import com.google.protobuf.MessageLite;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.BiFunction;
import org.keelfs.base.FsException;
import org.keelfs.base.Futures;
import org.keelfs.base.ThrottledLog;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcRoutes;
import org.keelfs.rpc.RpcStatus;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends the replies to RPCs. All services map their failures to an RPC status here. Thread-safe.
 */
public final class CallReplies {
    private static final Logger LOG = LoggerFactory.getLogger(CallReplies.class);

    /** Rate-limited, so that a caller that hits the same bug repeatedly cannot fill the log. */
    private static final ThrottledLog LIMITED = new ThrottledLog(LOG::error);

    private CallReplies() {}

    /** Sends the reply, or the error, when the future completes. */
    public static void send(RpcRequest request, CompletableFuture<? extends MessageLite> reply) {
        var _ =
                reply.whenComplete(
                        (message, failure) -> {
                            if (failure == null) {
                                request.reply(message);
                            } else {
                                fail(request, failure);
                            }
                        });
    }

    /**
     * Adds a call whose replies carry refusals: an {@link FsException} of the handler or of its
     * future becomes {@link Rpc#refusal}.
     */
    public static <Q extends Message, R extends Message> void route(
            RpcRoutes routes,
            Rpc<Q, R> type,
            BiFunction<RpcRequest, Q, CompletableFuture<R>> handler) {
        routes.add(
                type,
                (rpc, request) -> {
                    CompletableFuture<R> reply;
                    try {
                        reply = handler.apply(rpc, request);
                    } catch (FsException e) {
                        reply = CompletableFuture.failedFuture(e);
                    }
                    send(rpc, orRefusal(type, reply));
                });
    }

    /**
     * Turns an {@link FsException} of a future into {@link Rpc#refusal}. Other failures are passed
     * on unchanged.
     */
    public static <R extends Message> CompletableFuture<R> orRefusal(
            Rpc<?, R> type, CompletableFuture<R> reply) {
        return reply.exceptionallyCompose(
                failure ->
                        Futures.cause(failure) instanceof FsException e
                                ? CompletableFuture.completedFuture(type.refusal(e))
                                : CompletableFuture.failedFuture(failure));
    }

    /** Fails the call with a matching status. Unexpected failures are logged. */
    public static void fail(RpcRequest request, Throwable failure) {
        switch (Futures.cause(failure)) {
            case RpcException e -> request.fail(e.status(), String.valueOf(e.getMessage()));
            case FsException e ->
                    request.fail(RpcStatus.REFUSED, e.errno() + ": " + e.getMessage());
            // A call may still run when the term ends. An error in the log would cause an alert.
            case LocalLog.StoreIsClosed e ->
                    request.fail(RpcStatus.UNREACHABLE, String.valueOf(e.getMessage()));
            case RejectedExecutionException _ ->
                    request.fail(RpcStatus.UNREACHABLE, "the term has ended");
            case Throwable e -> {
                String who = request.callerName();
                String more = LIMITED.admit(List.of(who, request.method()));
                if (more != null) {
                    LOG.error("{} of {} failed{}", request.method(), who, more, e);
                }
                request.fail(RpcStatus.FAILED, "failure in the metadata server, see its log");
            }
        }
    }
}
