package org.keelfs.client.meta;

import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.RpcStatus;

/**
 * Decodes the answer to one attempt on the event loop, where the order of messages is that of the
 * server. Drops the answer if the mount has learned of a later server since the attempt began: that
 * server does not know the leases in it.
 */
final class Arrival<M extends MessageLite> implements Consumer<RpcReply> {
    private final OpenSession session;
    private final long incarnation;
    private final Parser<M> parser;
    private final Consumer<M> onArrival;

    /** Written before the call's future completes, and read after it. */
    private @Nullable M message;

    Arrival(OpenSession session, Parser<M> parser, Consumer<M> onArrival) {
        this.session = session;
        this.incarnation = session.incarnation();
        this.parser = parser;
        this.onArrival = onArrival;
    }

    @Override
    public void accept(RpcReply reply) {
        M decoded = reply.decode(parser);
        if (session.runAt(incarnation, () -> onArrival.accept(decoded))) {
            message = decoded;
        }
    }

    /** Sends the request once, and waits for the answer. UNREACHABLE when the answer is dropped. */
    M call(RpcCaller rpc, RpcMethod method, MessageLite request, long timeoutMs) {
        Answers.await(rpc.call(method, request, timeoutMs, this), "metadata server, " + method)
                .release();
        if (message == null) {
            throw new RpcException(RpcStatus.UNREACHABLE, "the metadata server has changed");
        }
        return message;
    }
}
