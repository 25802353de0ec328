package org.keelfs.base;

import java.util.Arrays;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks that each thread waits in the order of {@link WaitRank}. Code declares every wait, even if
 * it will not block this time, so a test with a single thread finds a deadlock that would need bad
 * luck on several hosts.
 *
 * <p>With assertions enabled, as in all tests, a violation throws an {@link AssertionError}. In
 * production it is logged once for each pair of ranks, and the thread goes on.
 */
public final class LockOrder {
    private static final Logger LOG = LoggerFactory.getLogger(LockOrder.class);
    private static final boolean THROWS = LockOrder.class.desiredAssertionStatus();
    private static final Set<String> LOGGED = ConcurrentHashMap.newKeySet();
    private static final ThreadLocal<LockOrder> OF_THREAD = ThreadLocal.withInitial(LockOrder::new);

    private WaitRank[] ranks = new WaitRank[4];
    private long[] numbers = new long[4];
    private int count;

    private LockOrder() {}

    /** Declares that the current thread may now wait for something of this rank. */
    public static void beforeWait(WaitRank rank) {
        beforeWait(rank, Long.MIN_VALUE);
    }

    /**
     * Declares a wait for one of several resources of the same rank.
     *
     * @param number orders the resources of a rank; the thread may already hold those with lower
     *     numbers
     */
    public static void beforeWait(WaitRank rank, long number) {
        LockOrder held = OF_THREAD.get();
        for (int i = 0; i < held.count; i++) {
            if (held.ranks[i].compareTo(rank) > 0
                    || (held.ranks[i] == rank && held.numbers[i] >= number)) {
                onViolation(
                        "lock order: a thread waits for "
                                + rank
                                + " while it holds "
                                + held.ranks[i]);
            }
        }
    }

    private static void onViolation(String what) {
        var error = new AssertionError(what);
        if (THROWS) {
            throw error;
        }
        if (LOGGED.add(what)) {
            LOG.error("{}. This bug can cause a deadlock; please report it.", what, error);
        }
    }

    /** Records that the current thread holds something, whether or not it had to wait for it. */
    public static void onAcquired(WaitRank rank, long number) {
        LockOrder held = OF_THREAD.get();
        if (held.count == held.ranks.length) {
            held.ranks = Arrays.copyOf(held.ranks, 2 * held.count);
            held.numbers = Arrays.copyOf(held.numbers, 2 * held.count);
        }
        held.ranks[held.count] = rank;
        held.numbers[held.count++] = number;
    }

    /** Undoes one {@link #onAcquired} of the current thread, in any order. */
    public static void onReleased(WaitRank rank, long number) {
        LockOrder held = OF_THREAD.get();
        for (int i = held.count - 1; i >= 0; i--) {
            if (held.ranks[i] == rank && held.numbers[i] == number) {
                held.count--;
                held.ranks[i] = held.ranks[held.count];
                held.numbers[i] = held.numbers[held.count];
                return;
            }
        }
        onViolation("lock order: a thread releases " + rank + " without holding it");
    }
}
