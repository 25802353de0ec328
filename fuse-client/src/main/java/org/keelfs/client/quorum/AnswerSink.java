package org.keelfs.client.quorum;

import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.model.NodeId;
import org.keelfs.register.RegisterRequest;
import org.keelfs.wire.SectorAnswer;

/** Receives the answers to operations. Called on event loops; never blocks. */
interface AnswerSink {
    /**
     * A node answered.
     *
     * @param frame holds the bytes of the values; retain it to keep them
     */
    void onAnswer(NodeId from, RegisterRequest request, SectorAnswer answer, PayloadBuffer frame);

    /** No answer will come. The text names the node and the reason. */
    void onFailure(NodeId from, RegisterRequest request, String why);

    /** Whether other nodes have given all answers that are needed. */
    default boolean isSatisfied() {
        return false;
    }
}
