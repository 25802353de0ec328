package org.keelfs.client.meta;

import com.google.protobuf.MessageLite;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.keelfs.base.Invariant;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.RpcStatus;

/**
 * Refuses the calls to the metadata server while the session is being passed to another process. A
 * refused call fails like one that has found no connection, so its caller retries. Thread-safe.
 */
final class FreezableCaller implements RpcCaller {
    private final RpcCaller server;
    private volatile boolean frozen;

    FreezableCaller(RpcCaller server) {
        this.server = server;
    }

    @Override
    public CompletableFuture<RpcReply> call(
            Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
        Invariant.check(payload.isEmpty(), "a call to the metadata server has a payload");
        return frozen ? refusal() : server.call(method, body, payload, timeoutMs);
    }

    @Override
    public CompletableFuture<RpcReply> call(
            Rpc<?, ?> method, MessageLite body, long timeoutMs, Consumer<RpcReply> onReply) {
        return frozen ? refusal() : server.call(method, body, timeoutMs, onReply);
    }

    private static CompletableFuture<RpcReply> refusal() {
        return CompletableFuture.failedFuture(
                new RpcException(RpcStatus.UNREACHABLE, "the mount restarts"));
    }

    void setFrozen(boolean isFrozen) {
        frozen = isFrozen;
    }
}
