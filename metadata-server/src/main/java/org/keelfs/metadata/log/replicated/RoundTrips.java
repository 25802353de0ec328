package org.keelfs.metadata.log.replicated;

import java.util.ArrayDeque;

/**
 * Detects a link that loses many packets, from the recent round-trip times of short messages to one
 * follower. The times exclude the follower's own processing time. Thread-safe.
 */
public final class RoundTrips {
    private static final int KEPT = 8;

    /** With 2 % of the packets lost, one window in 6,000 has so many late round trips. */
    private static final int LATE_MAX = 4;

    /** Linux retransmits a lost packet after 200 ms at the earliest (TCP_RTO_MIN). */
    private static final long LATE_NS = 180_000_000;

    /** Older round trips may be of another term. */
    private static final long VALID_NS = 10_000_000_000L;

    private record RoundTrip(long tookNs, long atNs) {}

    private final ArrayDeque<RoundTrip> recent = new ArrayDeque<>();

    public synchronized void add(long tookNs, long nowNs) {
        recent.add(new RoundTrip(tookNs, nowNs));
        if (recent.size() > KEPT) {
            recent.remove();
        }
    }

    /**
     * Whether half of the round trips took much longer than the shortest one. The comparison is
     * relative, so that a long distance is not mistaken for packet loss.
     */
    public synchronized boolean isLossy(long nowNs) {
        recent.removeIf(each -> nowNs - each.atNs > VALID_NS);
        long shortestNs = recent.stream().mapToLong(RoundTrip::tookNs).min().orElse(0);
        return recent.stream().filter(each -> each.tookNs - shortestNs >= LATE_NS).count()
                >= LATE_MAX;
    }
}
