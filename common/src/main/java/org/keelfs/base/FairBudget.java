package org.keelfs.base;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.HashMap;
import java.util.Map;

/**
 * Something scarce that peers share: memory, connections or rows. A peer may take more only while
 * its share stays below the free rest. So one greedy peer gets half of the budget, two get a third
 * each, and there is always room for the next. Thread-safe.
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
    public synchronized boolean hasRoom(Object peer, long amount) {
        return held.getOrDefault(peer, 0L) + amount <= budget - total - amount;
    }

    /** Adds an amount for a peer. Returns false when the peer may not have it. */
    public synchronized boolean take(Object peer, long amount) {
        boolean room = hasRoom(peer, amount);
        if (room) {
            takeAnyway(peer, amount);
        }
        return room;
    }

    /** Adds an amount that the peer has already. A negative amount is given back. */
    public synchronized void takeAnyway(Object peer, long amount) {
        if (amount == 0) {
            return;
        }
        held.merge(peer, amount, (had, more) -> had + more == 0 ? null : had + more);
        total += amount;
    }

    /** The peer does not use this amount any more. */
    public synchronized void giveBack(Object peer, long amount) {
        takeAnyway(peer, -amount);
    }

    /** What one peer has. */
    public synchronized long heldBy(Object peer) {
        return held.getOrDefault(peer, 0L);
    }

    /** What all peers have. */
    public synchronized long total() {
        return total;
    }
}
