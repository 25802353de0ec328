package org.keelfs.register;

import org.keelfs.model.NodeId;

/**
 * The outputs of a round. The methods only enqueue, and never call the round.
 *
 * @param <O> the round's outcome
 */
public interface RoundEffects<O> {
    /** Sends a request; its answer or failure comes back with the very same request. */
    void send(NodeId to, RegisterRequest request);

    /** The round will not send the values in the answer to this very FETCH again. */
    default void release(RegisterRequest fetch) {}

    /** The round is over. Called once; a late answer may still be given to the round. */
    void finish(O outcome);
}
