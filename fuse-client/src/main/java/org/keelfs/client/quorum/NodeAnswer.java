package org.keelfs.client.quorum;

import org.jspecify.annotations.Nullable;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.register.RegisterReply;

/**
 * A node's answer to a single operation. Release it once.
 *
 * @param reply null: the node has not answered, or has refused the capability
 * @param frame holds the bytes of the values
 * @param why there is no reply; else empty
 */
public record NodeAnswer(@Nullable RegisterReply reply, PayloadBuffer frame, String why) {
    static NodeAnswer none(String why) {
        return new NodeAnswer(null, PayloadBuffer.EMPTY, why);
    }

    public void release() {
        frame.release();
    }
}
