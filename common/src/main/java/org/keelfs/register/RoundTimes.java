package org.keelfs.register;

import org.keelfs.base.Invariant;

/**
 * Time limits of a round.
 *
 * @param attemptNs how long to wait for a replica's reply before the request is resent (and a read
 *     tries another replica)
 * @param deadlineNs moment at which the round gives up
 */
public record RoundTimes(long attemptNs, long deadlineNs) {
    /**
     * A request that failed immediately is resent after this fraction of an attempt, to avoid a
     * busy loop.
     */
    private static final int RETRIES_PER_ATTEMPT = 8;

    public RoundTimes {
        Invariant.check(attemptNs > 0, "an attempt takes time");
    }

    long retryNs() {
        return Math.max(1, attemptNs / RETRIES_PER_ATTEMPT);
    }
}
