package org.keelfs.client.quorum;

import org.jspecify.annotations.Nullable;
import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.register.RegisterReply;

/**
 * A node's reply to a single operation. It must be released exactly once.
 *
 * @param reply null if the node did not reply or refused the capability
 * @param frame holds the bytes of the values
 * @param why the reason why there is no reply, or empty if there is one
 */
public record NodeResult(@Nullable RegisterReply reply, PayloadBuffer frame, String why) {
    static NodeResult none(String why) {
        return new NodeResult(null, PayloadBuffer.EMPTY, why);
    }

    public void release() {
        frame.release();
    }
}
