package org.keelfs.client.meta;

import com.google.protobuf.MessageLite;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.keelfs.base.Invariant;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcCaller;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.RpcStatus;

/**
 * Counts the calls in flight to the metadata server, and refuses new ones while the session is
 * being passed to another process. A refused call fails like one that has found no connection, so
 * its caller retries. Guarded by its own monitor.
 */
final class FreezableCaller implements RpcCaller {
    private final RpcCaller server;
    private int inFlight;
    private boolean frozen;

    FreezableCaller(RpcCaller server) {
        this.server = server;
    }

    @Override
    public CompletableFuture<RpcReply> call(
            Rpc<?, ?> method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
        Invariant.check(payload.isEmpty(), "a call to the metadata server has a payload");
        return counted(() -> server.call(method, body, payload, timeoutMs));
    }

    @Override
    public CompletableFuture<RpcReply> call(
            Rpc<?, ?> method, MessageLite body, long timeoutMs, Consumer<RpcReply> onReply) {
        return counted(() -> server.call(method, body, timeoutMs, onReply));
    }

    private CompletableFuture<RpcReply> counted(Supplier<CompletableFuture<RpcReply>> send) {
        if (!tryBegin()) {
            return CompletableFuture.failedFuture(
                    new RpcException(RpcStatus.UNREACHABLE, "the mount restarts"));
        }
        CompletableFuture<RpcReply> reply;
        try {
            reply = send.get();
        } catch (RuntimeException e) {
            end();
            throw e;
        }
        var _ = reply.whenComplete((_, _) -> end());
        return reply;
    }

    private synchronized boolean tryBegin() {
        inFlight += frozen ? 0 : 1;
        return !frozen;
    }

    private synchronized void end() {
        inFlight--;
    }

    /** Refuses new calls. */
    synchronized void freeze() {
        frozen = true;
    }

    /** Refuses new calls if none is in flight, and returns whether it does. */
    synchronized boolean tryFreeze() {
        frozen = inFlight == 0;
        return frozen;
    }

    /** Accepts calls again, and returns whether they were refused. */
    synchronized boolean thaw() {
        boolean was = frozen;
        frozen = false;
        return was;
    }
}
