package org.keelfs.node.service;

import com.google.protobuf.MessageLite;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.rpc.ForwardingRequest;
import org.keelfs.rpc.RpcRequest;
import org.keelfs.rpc.RpcStatus;

/**
 * A batch of sector operations whose payload arrived earlier by PUSH. Replying releases that
 * payload.
 */
final class PushedRequest extends ForwardingRequest {
    private final PayloadBuffer pushed;
    private final ParkedBytes parked;
    private final AtomicBoolean answered = new AtomicBoolean();

    /**
     * @param pushed was taken from {@code parked}
     */
    PushedRequest(RpcRequest request, PayloadBuffer pushed, ParkedBytes parked) {
        super(request);
        this.parked = parked;
        this.pushed = pushed;
    }

    @Override
    public PayloadBuffer payload() {
        return pushed;
    }

    @Override
    public void reply(MessageLite body, List<PayloadBuffer> payload) {
        release();
        super.reply(body, payload);
    }

    @Override
    public void fail(RpcStatus status, String message) {
        release();
        super.fail(status, message);
    }

    /** Releases the payload, once. */
    private void release() {
        if (!answered.getAndSet(true)) {
            parked.onAnswered(peer().subject(), pushed);
        }
    }
}
