package org.keelfs.metadata;

import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.rpc.Rpc;
import org.keelfs.rpc.RpcHandler;
import org.keelfs.rpc.RpcPeer;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;

/**
 * Tracks the outstanding calls of one term, and fails them all when the term ends. This is
 * necessary because a call occupies part of its caller's budget until it gets a reply. Later
 * replies are dropped. Thread-safe.
 */
final class TermCalls implements RpcHandler, AutoCloseable {
    private final Set<OpenCall> open = ConcurrentHashMap.newKeySet();
    private final RpcHandler service;
    private volatile boolean closed;

    TermCalls(RpcHandler service) {
        this.service = service;
    }

    @Override
    public void onRequest(RpcRequest rpc) {
        var call = new OpenCall(rpc);
        open.add(call);
        if (closed) {
            call.fail(RpcStatus.NOT_LEADER, "this metadata server does not lead any more");
            return;
        }
        try {
            service.onRequest(call);
        } catch (RuntimeException e) {
            // The transport sends the error reply.
            if (open.remove(call)) {
                throw e;
            }
        }
    }

    @Override
    public void close() {
        closed = true;
        open.forEach(
                call ->
                        call.fail(
                                RpcStatus.UNREACHABLE,
                                "this metadata server does not lead any more"));
    }

    private final class OpenCall implements RpcRequest {
        private final RpcRequest rpc;

        OpenCall(RpcRequest rpc) {
            this.rpc = rpc;
        }

        @Override
        public Rpc<?, ?> method() {
            return rpc.method();
        }

        @Override
        public <M extends MessageLite> M decode(Parser<M> parser) {
            return rpc.decode(parser);
        }

        @Override
        public void reserve(long heapBytes) {
            rpc.reserve(heapBytes);
        }

        @Override
        public PayloadBuffer payload() {
            return rpc.payload();
        }

        @Override
        public RpcPeer peer() {
            return rpc.peer();
        }

        @Override
        public long deadlineNs() {
            return rpc.deadlineNs();
        }

        @Override
        public boolean isCancelled() {
            return closed || rpc.isCancelled();
        }

        @Override
        public void tellProgress() {
            rpc.tellProgress();
        }

        @Override
        public void reply(MessageLite body, List<PayloadBuffer> payload) {
            if (open.remove(this)) {
                rpc.reply(body, payload);
            } else {
                payload.forEach(PayloadBuffer::release);
            }
        }

        @Override
        public void fail(RpcStatus status, String message) {
            if (open.remove(this)) {
                rpc.fail(status, message);
            }
        }
    }
}
