package org.keelfs.base;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.HashMap;
import java.util.Map;

/**
 * Divides a scarce resource, such as memory, connections or rows, among peers so that none can
 * exhaust it. A peer may take more only as long as its share does not exceed what remains free. One
 * greedy peer therefore gets half of the budget, two get a third each, and there is always capacity
 * left for the next. Thread-safe.
 */
public final class FairBudget {
    private final long budget;

    @GuardedBy("this")
    private final Map<Object, Long> held = new HashMap<>();

    @GuardedBy("this")
    private long total;

    public FairBudget(long budget) {
        this.budget = budget;
    }

    /** Whether the peer could take this amount now. */
    public synchronized boolean hasCapacity(Object peer, long amount) {
        return held.getOrDefault(peer, 0L) + amount <= budget - total - amount;
    }

    /** Adds an amount for a peer. Returns false when the peer may not have it. */
    public synchronized boolean take(Object peer, long amount) {
        boolean fits = hasCapacity(peer, amount);
        if (fits) {
            takeAnyway(peer, amount);
        }
        return fits;
    }

    /**
     * Charges a peer for an amount that it already uses, without checking the budget. A negative
     * amount is given back.
     */
    public synchronized void takeAnyway(Object peer, long amount) {
        if (amount == 0) {
            return;
        }
        held.merge(peer, amount, (had, more) -> had + more == 0 ? null : had + more);
        total += amount;
    }

    /** Returns to the budget an amount that the peer no longer uses. */
    public synchronized void giveBack(Object peer, long amount) {
        takeAnyway(peer, -amount);
    }

    /** Returns the amount that one peer holds. */
    public synchronized long heldBy(Object peer) {
        return held.getOrDefault(peer, 0L);
    }

    /** Returns the amount that all peers hold together. */
    public synchronized long total() {
        return total;
    }
}
