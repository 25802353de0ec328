package org.keelfs.metadata.log.replicated;

import java.util.ArrayDeque;

/**
 * Holds incoming calls, in order, until a commit proves that this server is still the leader (R10).
 * A slow disk therefore delays calls instead of failing them. Confined to its driver's lock.
 *
 * @param <C> the driver's call
 */
public final class CallQueue<C> {
    /**
     * Enough for several calls from each session at the maximum number of sessions. The transport
     * limits their total size.
     */
    public static final int CALLS_MAX = 16_384;

    /** A call with its arrival time, for {@link Proposer#mayServe}. */
    public record QueuedCall<C>(C call, long arrivedNs) {}

    private final ArrayDeque<QueuedCall<C>> calls = new ArrayDeque<>();

    public boolean isEmpty() {
        return calls.isEmpty();
    }

    /** Adds a call at the end. Returns false if the queue is full. */
    public boolean offer(C call, long nowNs) {
        return calls.size() < CALLS_MAX && calls.add(new QueuedCall<>(call, nowNs));
    }

    /** The first call. It stays until {@link #remove}, so that no later one overtakes it. */
    public QueuedCall<C> first() {
        return calls.element();
    }

    /** The first call has been passed on. */
    public void remove() {
        calls.remove();
    }

    /**
     * How long the first call has waited, or 0. A session cannot be considered unresponsive for
     * that time, because its call may be in this queue.
     */
    public long delayNs(long nowNs) {
        return calls.isEmpty() ? 0 : Math.max(0, nowNs - calls.element().arrivedNs);
    }
}
