package org.keelfs.rpc;

import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import java.util.HashMap;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.Function;
import org.keelfs.base.Invariant;

/**
 * Maps each RPC of a server to its handler. It is filled before the server starts listening, and is
 * read-only afterwards.
 */
public final class RpcRoutes {
    private final Map<Rpc<?, ?>, Function<RpcRequest, Runnable>> routes = new HashMap<>();

    /** Adds the only handler of a method. */
    public <M extends Message> void add(Rpc<M, ?> method, BiConsumer<RpcRequest, M> handler) {
        Parser<M> parser = method.requestParser();
        Invariant.check(!routes.containsKey(method), "two handlers of one method");
        routes.put(
                method,
                rpc -> {
                    M request = rpc.decode(parser);
                    return () -> handler.accept(rpc, request);
                });
    }

    /**
     * Decodes a call, usually on the event loop of its connection.
     *
     * @return runs the handler
     * @throws RpcException if the method has no handler, or the body is garbled
     */
    public Runnable decoded(RpcRequest rpc) {
        var route = routes.get(rpc.method());
        if (route == null) {
            throw new RpcException(RpcStatus.REFUSED, "this server takes no " + rpc.method());
        }
        return route.apply(rpc);
    }
}
