package org.keelfs.rpc;

import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import java.util.List;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.security.tls.Role;

/** Delegates every method to another request, so that a subclass overrides only what differs. */
public abstract class ForwardingRequest implements RpcRequest {
    private final RpcRequest inner;

    protected ForwardingRequest(RpcRequest inner) {
        this.inner = inner;
    }

    @Override
    public Rpc<?, ?> method() {
        return inner.method();
    }

    @Override
    public <M extends MessageLite> M decode(Parser<M> parser) {
        return inner.decode(parser);
    }

    @Override
    public void reserve(long heapBytes) {
        inner.reserve(heapBytes);
    }

    @Override
    public PayloadBuffer payload() {
        return inner.payload();
    }

    @Override
    public RpcPeer peer() {
        return inner.peer();
    }

    @Override
    public String callerName() {
        return inner.callerName();
    }

    @Override
    public Role role() {
        return inner.role();
    }

    @Override
    public long deadlineNs() {
        return inner.deadlineNs();
    }

    @Override
    public boolean isCancelled() {
        return inner.isCancelled();
    }

    @Override
    public void tellProgress() {
        inner.tellProgress();
    }

    @Override
    public void reply(MessageLite body, List<PayloadBuffer> payload) {
        inner.reply(body, payload);
    }

    @Override
    public void fail(RpcStatus status, String message) {
        inner.fail(status, message);
    }
}
