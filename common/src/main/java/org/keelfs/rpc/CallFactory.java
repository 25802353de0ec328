package org.keelfs.rpc;

import com.google.protobuf.MessageLite;
import io.netty.buffer.ByteBufAllocator;
import io.netty.channel.EventLoop;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.keelfs.base.TransferProgress;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.wire.proto.RpcProto.RpcHeader;

/**
 * Encodes a caller's arguments into an {@link RpcCall}. To apply back-pressure, it fails the call
 * with BUSY if too many bytes to this peer are already in flight. May be used from any thread.
 */
final class CallFactory {
    private final EventLoop loop;
    private final ByteBufAllocator allocator;
    private final RpcStatistics statistics;
    private final TransferProgress line;
    private final String peer;
    private final long bytesMax;
    private final AtomicLong bytesInFlight = new AtomicLong();
    private final AtomicLong nextId = new AtomicLong();

    CallFactory(RpcTransport transport, EventLoop loop, String peer) {
        this.loop = loop;
        this.allocator = transport.allocator();
        this.statistics = transport.statistics();
        this.line = transport.progress();
        this.peer = peer;
        this.bytesMax = transport.config().requestBytesMax();
    }

    /** Returns the total size in bytes of the calls that have not completed. */
    long bytesInFlight() {
        return bytesInFlight.get();
    }

    /** The header of a request, with a new id. */
    RpcHeader.Builder header(Rpc<?, ?> method, MessageLite body) {
        return RpcHeader.newBuilder()
                .setKind(RpcHeader.Kind.REQUEST)
                .setId(nextId.incrementAndGet())
                .setMethod(method.number())
                .setBodyLength(body.getSerializedSize());
    }

    CompletableFuture<RpcReply> send(
            Rpc<?, ?> method,
            MessageLite body,
            List<PayloadBuffer> payload,
            long timeoutMs,
            Consumer<RpcReply> onReply,
            Consumer<RpcCall> transport) {
        long timeout = Math.clamp(timeoutMs, 1, Integer.MAX_VALUE);
        var header = header(method, body).setTimeoutMs((int) timeout).build();
        EncodedFrame frame;
        try {
            frame = EncodedFrame.of(allocator, header, body, payload);
        } catch (RpcException e) {
            return CompletableFuture.failedFuture(e);
        }
        long before = bytesInFlight.getAndAdd(frame.length());
        if (before > 0 && before + frame.length() > bytesMax) {
            bytesInFlight.addAndGet(-frame.length());
            frame.release();
            statistics.onBusy();
            return CompletableFuture.failedFuture(
                    new RpcException(
                            RpcStatus.BUSY,
                            method + " to " + peer + ": " + before + " bytes are unanswered"));
        }

        var call =
                new RpcCall(
                        header.getId(),
                        method,
                        TimeUnit.MILLISECONDS.toNanos(timeout),
                        line,
                        loop,
                        peer,
                        bytesInFlight,
                        frame,
                        onReply);
        statistics.onCall(method);
        transport.accept(call);
        return call.future();
    }
}
