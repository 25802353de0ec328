package org.keelfs.register;

import org.keelfs.model.NodeId;

/**
 * A state machine for one operation on a replica set. It sends requests, waits, resends them, and
 * finishes exactly once. It performs no I/O itself: a driver delivers replies, failures and ticks,
 * and carries out its {@link RoundEffects}. Confined to the thread or lock of its chunk. Times are
 * monotonic nanoseconds given by the driver.
 *
 * @param <O> its outcome
 */
public interface Round<O> {
    /** Sends the first requests. */
    void start(long nowNs, RoundEffects<O> out);

    /**
     * Handles a replica's reply.
     *
     * @param request the same object that the round sent
     */
    void onReply(
            NodeId from,
            RegisterRequest request,
            RegisterReply reply,
            long nowNs,
            RoundEffects<O> out);

    /**
     * Handles a request that will get no reply, because the connection was lost or it timed out.
     * The round retries by itself.
     */
    void onFailure(NodeId from, RegisterRequest request, long nowNs, RoundEffects<O> out);

    /** Handles the passage of time. Call it at {@link #nextDeadlineNs()} or later. */
    void onTick(long nowNs, RoundEffects<O> out);

    /** When {@link #onTick} is due; {@link Long#MAX_VALUE} when nothing waits for time. */
    long nextDeadlineNs();

    /** Checks the invariants, which hold between any two inputs. */
    void invariants();
}
