package org.keelfs.it.sim.failover;

import static org.keelfs.it.sim.failover.SimHost.MS;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.it.sim.SimScheduler;
import org.keelfs.rpc.RpcClient;
import org.keelfs.rpc.RpcException;
import org.keelfs.rpc.RpcHandler;
import org.keelfs.rpc.RpcMethod;
import org.keelfs.rpc.RpcPeer;
import org.keelfs.rpc.RpcReply;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;
import org.keelfs.security.tls.PeerIdentity;
import org.keelfs.security.tls.Role;

/**
 * One end of a connection. As with TCP, messages keep their order, a cut only delays them, and the
 * end of the connection loses those that are on their way.
 */
final class SimPeer implements RpcPeer, RpcClient {
    private static final long HOP_MIN_NS = MS / 10;
    private static final long HOP_MAX_NS = 5 * MS;

    private final SimScheduler scheduler;
    private final SimHost host;
    private final Role role;
    private final RpcHandler handler;
    private final ArrayDeque<Runnable> inbox = new ArrayDeque<>();
    private final Set<Outgoing> calls = new LinkedHashSet<>();
    private final List<Runnable> onClose = new ArrayList<>();
    private SimPeer other = this;
    private boolean closed;

    /** A process that takes part in connections. */
    record Party(SimHost host, Role role, RpcHandler handler) {}

    private SimPeer(SimScheduler scheduler, Party party) {
        this.scheduler = scheduler;
        this.host = party.host();
        this.role = party.role();
        this.handler = party.handler();
        host.onKill(this::close);
    }

    /** Connects two processes, and returns the end of the first one. */
    static SimPeer connect(SimScheduler scheduler, Party from, Party to) {
        var near = new SimPeer(scheduler, from);
        near.other = new SimPeer(scheduler, to);
        near.other.other = near;
        return near;
    }

    SimPeer otherEnd() {
        return other;
    }

    private void send(Runnable arrival) {
        if (!closed && !other.closed) {
            other.inbox.add(arrival);
            other.host.after(scheduler.between(HOP_MIN_NS, HOP_MAX_NS), other::receive);
        }
    }

    private void receive() {
        long cutNs = host.cutLeftNs(other.host);
        if (closed) {
            inbox.clear();
        } else if (cutNs > 0) {
            host.after(cutNs + scheduler.between(0, HOP_MAX_NS), this::receive);
        } else {
            inbox.remove().run();
        }
    }

    /** Exactly one of the two consumers runs, unless the process ends before. */
    void call(
            RpcMethod method,
            MessageLite body,
            long timeoutMs,
            Consumer<MessageLite> onReply,
            Consumer<RpcStatus> onFailure) {
        var call = new Outgoing(onReply, onFailure);
        calls.add(call);
        send(() -> other.serve(other.new Incoming(method, body, timeoutMs, call)));
        RpcStatus silence = closed ? RpcStatus.UNREACHABLE : RpcStatus.DEADLINE;
        host.after(closed ? 0 : timeoutMs * MS, () -> call.fail(silence));
    }

    private void serve(Incoming request) {
        try {
            handler.onRequest(request);
        } catch (RpcException refused) {
            request.fail(refused.status(), "");
        }
    }

    @Override
    public CompletableFuture<RpcReply> call(
            RpcMethod method, MessageLite body, List<PayloadBuffer> payload, long timeoutMs) {
        var done = new CompletableFuture<RpcReply>();
        call(
                method,
                body,
                timeoutMs,
                reply -> {
                    var bytes = reply.toByteString().asReadOnlyByteBuffer();
                    done.complete(new RpcReply(bytes, PayloadBuffer.EMPTY));
                },
                status -> done.completeExceptionally(new RpcException(status, address())));
        return done;
    }

    @Override
    public void tell(RpcMethod method, MessageLite body) {
        send(() -> other.serve(other.new Incoming(method, body, 0, null)));
    }

    @Override
    public void close() {
        if (closed) {
            return;
        }
        send(other::close);
        closed = true;
        for (Outgoing call : calls) {
            host.after(0, () -> call.fail(RpcStatus.UNREACHABLE));
        }
        onClose.forEach(action -> host.after(0, action));
    }

    @Override
    public void onClose(Runnable action) {
        if (closed) {
            action.run();
        } else {
            onClose.add(action);
        }
    }

    @Override
    public boolean isConnected() {
        return !closed;
    }

    @Override
    public Role role() {
        return other.role;
    }

    @Override
    public String commonName() {
        return other.host.name;
    }

    @Override
    public PeerIdentity identity() {
        return new PeerIdentity(role(), commonName(), "", 0, Set.of());
    }

    @Override
    public ByteString subject() {
        return ByteString.copyFromUtf8(commonName());
    }

    @Override
    public String address() {
        return commonName();
    }

    /** A call that waits for its answer. */
    private final class Outgoing {
        private final Consumer<MessageLite> onReply;
        private final Consumer<RpcStatus> onFailure;

        Outgoing(Consumer<MessageLite> onReply, Consumer<RpcStatus> onFailure) {
            this.onReply = onReply;
            this.onFailure = onFailure;
        }

        void complete(MessageLite reply) {
            if (calls.remove(this)) {
                onReply.accept(reply);
            }
        }

        void fail(RpcStatus status) {
            if (calls.remove(this)) {
                onFailure.accept(status);
            }
        }
    }

    /** A call that has arrived. */
    private final class Incoming implements RpcRequest {
        private final RpcMethod method;
        private final MessageLite body;
        private final long deadlineNs;
        private final @Nullable Outgoing caller;

        Incoming(RpcMethod method, MessageLite body, long timeoutMs, @Nullable Outgoing caller) {
            this.method = method;
            this.body = body;
            this.deadlineNs = host.nanoTime() + timeoutMs * MS;
            this.caller = caller;
        }

        @Override
        public RpcMethod method() {
            return method;
        }

        @Override
        public <M extends MessageLite> M decode(Parser<M> parser) {
            try {
                return parser.parseFrom(body.toByteArray());
            } catch (InvalidProtocolBufferException e) {
                throw new IllegalArgumentException(method + " has another message", e);
            }
        }

        @Override
        public PayloadBuffer payload() {
            return PayloadBuffer.EMPTY;
        }

        @Override
        public RpcPeer peer() {
            return SimPeer.this;
        }

        @Override
        public long deadlineNs() {
            return deadlineNs;
        }

        @Override
        public boolean isCancelled() {
            return closed;
        }

        @Override
        public void reply(MessageLite reply, List<PayloadBuffer> payload) {
            if (caller != null) {
                send(() -> caller.complete(reply));
            }
        }

        @Override
        public void fail(RpcStatus status, String message) {
            if (caller != null) {
                send(() -> caller.fail(status));
            }
        }
    }
}
