package org.keelfs.wire;

import org.keelfs.register.RegisterReply;

/** A storage node's reply to one operation of a batch. */
public sealed interface SectorOutcome {
    /** The replica processed the operation and replied. */
    record Replied(RegisterReply reply) implements SectorOutcome {}

    /**
     * The node rejected the operation's capability.
     *
     * @param renewable whether the capability is merely too old, in which case the caller gets a
     *     new one and sends the operation again
     */
    record CapabilityRefused(boolean renewable) implements SectorOutcome {}
}
