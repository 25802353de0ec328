package org.keelfs.metadata.log.replicated;

import java.util.ArrayDeque;

/**
 * The calls that wait, in order, until a commit proves that their server leads (R10). So a slow
 * disk delays calls, and fails none. Confined to its driver's lock.
 *
 * @param <C> the driver's call
 */
public final class CallQueue<C> {
    /** Several calls for each of the most sessions. The transport limits their bytes. */
    public static final int CALLS_MAX = 16_384;

    /** A call with the time for {@link Proposer#mayServe}. */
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
     * How long the first call has waited, or 0. A session's silence during that time is not proven.
     */
    public long delayNs(long nowNs) {
        return calls.isEmpty() ? 0 : Math.max(0, nowNs - calls.element().arrivedNs);
    }
}
