package org.keelfs.metadata.join;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.Map;
import org.keelfs.base.BoundedMap;
import org.keelfs.base.TokenBuckets;

/**
 * Throttles password guessing. A delay applies to one pair of user name and address, so that an
 * attacker cannot lock a user out from elsewhere. An address also has a limit across all names.
 * Known and unknown names are treated alike. Thread-safe.
 */
final class GuessDelays {
    /** Attempts allowed without a delay, so that typing errors cost nothing. */
    private static final int FREE_ATTEMPTS = 3;

    private static final long FIRST_DELAY_MS = 1_000;

    /** The delay doubles up to 64 s: about 1,350 guesses a day. */
    private static final int DOUBLINGS_MAX = 6;

    /** About 5 MB. The server forgets a delay after this many other attempts. */
    private static final int ENTRIES_MAX = 20_000;

    /**
     * The users of an office may share one address. Beyond this burst it gets ten wrong passwords a
     * minute.
     */
    private static final int ADDRESS_BURST = 100;

    private static final long ADDRESS_DELAY_MS = 6_000;

    private final TokenBuckets addresses =
            new TokenBuckets(ADDRESS_DELAY_MS * 1_000_000, ADDRESS_BURST);

    private record Attempts(int count, long nextMs) {}

    @GuardedBy("this")
    private final Map<String, Attempts> attempts = BoundedMap.lru(ENTRIES_MAX);

    /**
     * Counts an attempt as a wrong one, until {@link #onRight} follows.
     *
     * @param nowMs of a monotonic clock
     * @return 0 if the proof may be checked, else the milliseconds to wait
     */
    synchronized long begin(String user, String address, long nowMs) {
        String key = keyOf(user, address);
        Attempts last = attempts.getOrDefault(key, new Attempts(0, nowMs));
        if (last.nextMs > nowMs) {
            return last.nextMs - nowMs;
        }
        if (!addresses.hasTokens(keyOf("", address), nowMs * 1_000_000)) {
            return ADDRESS_DELAY_MS;
        }
        int count = Math.min(last.count + 1, FREE_ATTEMPTS + DOUBLINGS_MAX);
        long delayMs = count < FREE_ATTEMPTS ? 0 : FIRST_DELAY_MS << (count - FREE_ATTEMPTS);
        attempts.put(key, new Attempts(count, nowMs + delayMs));
        return 0;
    }

    synchronized void onRight(String user, String address) {
        attempts.remove(keyOf(user, address));
    }

    void onWrong(String address, long nowMs) {
        addresses.take(keyOf("", address), 1, nowMs * 1_000_000);
    }

    /**
     * Builds the key from the first four groups of an IPv6 address, because one host has a whole
     * /64.
     */
    private static String keyOf(String user, String address) {
        return address.replaceFirst("^(([0-9a-f]+:){4}).*", "$1") + " " + user;
    }
}
