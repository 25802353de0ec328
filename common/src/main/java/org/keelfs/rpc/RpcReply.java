package org.keelfs.rpc;

import com.google.protobuf.Message;
import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.wire.FieldLimits;

/**
 * The successful reply to a call. It holds one reference to the payload, which the receiver of the
 * reply must release.
 *
 * @param body encoded protobuf message
 * @param payload raw bytes that follow the body; may be empty
 * @param checked whether the body must pass {@link FieldLimits}; if so, it spans its whole backing
 *     array
 */
public record RpcReply(ByteBuffer body, PayloadBuffer payload, boolean checked) {
    /** A reply of a peer that is trusted. */
    public RpcReply(ByteBuffer body, PayloadBuffer payload) {
        this(body, payload, false);
    }

    /** The body as a message. Throws FAILED when the bytes are garbled. */
    public <M extends MessageLite> M decode(Parser<M> parser) {
        try {
            if (checked) {
                long _ = FieldLimits.check(body.array(), parser);
                return FieldLimits.decode(body.array(), parser);
            }
            return parser.parseFrom(body.duplicate());
        } catch (IOException e) {
            throw new RpcException(RpcStatus.FAILED, "garbled reply body: " + e.getMessage());
        }
    }

    /**
     * Decodes the body as the reply of this call, and releases the payload. Throws FAILED when the
     * bytes are garbled.
     */
    public <R extends Message> R take(Rpc<?, R> rpc) {
        try {
            return decode(rpc.replyParser());
        } finally {
            release();
        }
    }

    /** Releases the payload. */
    public void release() {
        payload.release();
    }
}
