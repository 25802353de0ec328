package org.keelfs.base;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.Map;

/**
 * Rate-limits work with one token bucket for each certificate holder. Tokens are taken after the
 * work is done, so a bucket can go into debt, by at most twice its capacity. Times are nanoseconds
 * of a monotonic clock. Thread-safe.
 */
public final class TokenBuckets {
    /**
     * Enough for all users and nodes of a cluster, and as many hosts. An evicted bucket is treated
     * as full.
     */
    private static final int HOLDERS_MAX = 25_000;

    private final long tokenNs;
    private final long capacityNs;

    /** When each bucket is full again. */
    @GuardedBy("this")
    private final Map<String, Long> fullAtNs = BoundedMap.lru(HOLDERS_MAX);

    /**
     * @param tokenNs time in which a bucket gains one token
     * @param capacity tokens of a full bucket
     */
    public TokenBuckets(long tokenNs, long capacity) {
        this.tokenNs = tokenNs;
        this.capacityNs = tokenNs * capacity;
    }

    /**
     * Buckets for half of the time of one thread, with bursts of a second. A token is a nanosecond
     * of work.
     */
    public static TokenBuckets ofHalfAThread() {
        return new TokenBuckets(2, 1_000_000_000L);
    }

    /** Whether the holder may begin more work. */
    public synchronized boolean hasTokens(String holder, long nowNs) {
        return fullAtNs.getOrDefault(holder, nowNs) - nowNs < capacityNs;
    }

    /** Takes tokens for work that began at this time. */
    public synchronized void take(String holder, long tokens, long beganNs) {
        long missingNs = Math.max(0, fullAtNs.getOrDefault(holder, beganNs) - beganNs);
        fullAtNs.put(holder, beganNs + Math.min(3 * capacityNs, missingNs + tokens * tokenNs));
    }
}
