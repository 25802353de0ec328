package org.keelfs.client.quorum;

import org.keelfs.buffer.PayloadBuffer;
import org.keelfs.model.NodeId;
import org.keelfs.register.RegisterRequest;
import org.keelfs.wire.SectorOutcome;

/** Receives the replies of storage nodes to requests. Called on event loops; never blocks. */
interface ReplySink {
    /**
     * Delivers the reply of a node.
     *
     * @param frame holds the bytes of the values; retain it to keep them
     */
    void onAnswer(NodeId from, RegisterRequest request, SectorOutcome answer, PayloadBuffer frame);

    /** Reports that no reply will come. The text names the node and the reason. */
    void onFailure(NodeId from, RegisterRequest request, String why);

    /** Returns whether other nodes have already given all the replies that are needed. */
    default boolean isSatisfied() {
        return false;
    }
}
