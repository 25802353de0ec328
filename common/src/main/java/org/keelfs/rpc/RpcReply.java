package org.keelfs.rpc;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import java.nio.ByteBuffer;
import org.keelfs.buffer.PayloadBuffer;

/**
 * The OK answer to a call. The reply holds one count of the payload: the receiver of the reply
 * releases it.
 *
 * @param body encoded protobuf message
 * @param payload raw bytes behind the body, or length 0
 */
public record RpcReply(ByteBuffer body, PayloadBuffer payload) {
    /** The body as a message. Throws FAILED when the bytes are garbled. */
    public <M extends MessageLite> M decode(Parser<M> parser) {
        try {
            return parser.parseFrom(body.duplicate());
        } catch (InvalidProtocolBufferException e) {
            throw new RpcException(RpcStatus.FAILED, "garbled reply body: " + e.getMessage());
        }
    }

    /** Releases the payload. */
    public void release() {
        payload.release();
    }
}
