package org.keelfs.client.meta;

import java.util.concurrent.atomic.AtomicLong;
import org.keelfs.base.Clock;

/**
 * Tracks how long a mount may still use its leases. Each session renewal extends the term, which is
 * measured with a clock that keeps running while the host sleeps. Thread-safe.
 */
final class LeaseTerm {
    /** Shortest host sleep that is reported. The lease margin covers shorter ones. */
    private static final long SLEEP_MIN_NS = 1_000_000_000L;

    private final Clock clock;
    private final long marginMs;

    /** The end of the term, as measured by {@link Clock#sinceBootNs}. */
    private final AtomicLong untilNs;

    private volatile long asleepBeforeNs;

    public LeaseTerm(Clock clock, long marginMs) {
        this.clock = clock;
        this.marginMs = marginMs;
        this.untilNs = new AtomicLong(clock.sinceBootNs());
        this.asleepBeforeNs = asleepNs();
    }

    /** Returns the remaining nanoseconds, which are negative once the term has expired. */
    public long leftNs() {
        return untilNs.get() - clock.sinceBootNs();
    }

    /**
     * Extends the term after the server has confirmed the session. Replies may arrive out of order.
     *
     * @param askedNs when the mount sent the request, as measured by {@link Clock#sinceBootNs}
     */
    public void extend(long askedNs, long termMs) {
        untilNs.accumulateAndGet(askedNs + (termMs - marginMs) * 1_000_000, Math::max);
    }

    /** The session is over, or a new one begins with a term of its own. */
    void end() {
        untilNs.set(clock.sinceBootNs());
    }

    /** Whether the host has slept since this method last said so. */
    boolean hasSlept() {
        long asleepNs = asleepNs();
        if (asleepNs - asleepBeforeNs <= SLEEP_MIN_NS) {
            return false;
        }
        asleepBeforeNs = asleepNs;
        return true;
    }

    /** How long the host has slept since its start. */
    private long asleepNs() {
        return clock.sinceBootNs() - clock.nanoTime();
    }
}
