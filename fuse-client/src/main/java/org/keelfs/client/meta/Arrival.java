package org.keelfs.client.meta;

import com.google.protobuf.Message;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.rpc.Rpcs;

/**
 * Performs one attempt of a call and decodes its reply on the event loop, where messages are
 * handled in the order in which the server sent them. The reply is discarded if the mount has
 * learned of a later server incarnation since the attempt began, because that server does not know
 * the leases in the reply.
 */
final class Arrival<Q extends Message, R extends Message> implements Consumer<RpcReply> {
    private final OpenSession session;
    private final long incarnation;
    private final boolean isHeldBack;
    private final BooleanSupplier isFresh;
    private final Rpc<Q, R> method;
    private final Consumer<R> onArrival;

    /** Written before the call's future completes, and read after it. */
    private @Nullable R message;

    /**
     * Prepares one attempt.
     *
     * @param replays whether the call may be sent before the queued commands of a resumed session
     *     have their replies
     * @param isFresh returns false if the reply must be discarded
     */
    Arrival(
            OpenSession session,
            boolean replays,
            BooleanSupplier isFresh,
            Rpc<Q, R> method,
            Consumer<R> onArrival) {
        this.session = session;
        synchronized (session) {
            this.incarnation = session.incarnation();
            this.isHeldBack = session.isSuspended() || (session.replaying && !replays);
        }
        this.isFresh = isFresh;
        this.method = method;
        this.onArrival = onArrival;
    }

    @Override
    public void accept(RpcReply reply) {
        R decoded = reply.decode(method.replyParser());
        if (isFresh.getAsBoolean() && session.runAt(incarnation, () -> onArrival.accept(decoded))) {
            message = decoded;
        }
    }

    /**
     * Sends the request once and waits for the reply. Fails with UNREACHABLE if the reply is
     * discarded.
     */
    R call(RpcCaller rpc, Supplier<Q> body, long timeoutMs) {
        Q request = isHeldBack ? null : body.get();
        if (request == null || session.incarnation() != incarnation) {
            throw new RpcException(RpcStatus.UNREACHABLE, "the session has yet to resume");
        }
        // A wait for a lock follows the reply, and only this one interrupt can end it.
        boolean keepsInterrupt = method.equals(Rpcs.LOCK);
        ServerReplies.await(
                        rpc.call(method, request, timeoutMs, this),
                        "metadata server, " + method,
                        keepsInterrupt)
                .release();
        if (message == null) {
            throw new RpcException(RpcStatus.UNREACHABLE, "the metadata server has changed");
        }
        return message;
    }
}
