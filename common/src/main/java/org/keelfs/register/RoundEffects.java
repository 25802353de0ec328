package org.keelfs.register;

import org.keelfs.model.NodeId;

/**
 * The outputs of a round. The methods only enqueue, and never call the round.
 *
 * @param <O> the round's outcome
 */
public interface RoundEffects<O> {
    /** Sends a request. Its reply or failure is delivered with the very same request object. */
    void send(NodeId to, RegisterRequest request);

    /**
     * Tells the driver that the round no longer needs to send the values in the reply to this very
     * FETCH.
     */
    default void release(RegisterRequest fetch) {}

    /**
     * Reports the outcome of the round. Called once; a late reply may still be passed to the round.
     */
    void finish(O outcome);
}
