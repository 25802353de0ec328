package org.keelfs.wire;

import org.keelfs.register.RegisterReply;

/** A node's answer to one operation of a batch. */
public sealed interface SectorAnswer {
    /** The replica answered. */
    record Replied(RegisterReply reply) implements SectorAnswer {}

    /**
     * The node refused the operation.
     *
     * @param renewable whether the capability is only too old: get a new one and send the operation
     *     again
     */
    record CapabilityRefused(boolean renewable) implements SectorAnswer {}
}
