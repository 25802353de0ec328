package org.keelfs.base;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;

/**
 * A lock with a rank. A thread that holds a lock waits only for locks of a higher rank, so no two
 * threads can wait for each other (Havender, 1968). A thread may take any lock that is free without
 * waiting.
 *
 * <p>Tests run with assertions on. There, a thread that is about to wait in the wrong order gets an
 * {@link AssertionError}, even when the lock is free at that moment. So a test shows a deadlock
 * without meeting it. Without assertions this class is a plain ReentrantLock.
 */
public final class RankedLock extends ReentrantLock {
    private static final long serialVersionUID = 1L;

    private static final boolean CHECKED = RankedLock.class.desiredAssertionStatus();

    private static final ThreadLocal<Deque<RankedLock>> HELD =
            ThreadLocal.withInitial(ArrayDeque::new);

    private final String name;
    private final int rank;
    private final long number;

    /**
     * @param name of this kind of lock, for the error
     * @param rank a thread never holds two locks of one rank
     */
    public RankedLock(String name, int rank) {
        this(name, rank, 0);
    }

    /**
     * @param name of this kind of lock, for the error
     * @param rank of this kind of lock
     * @param number a thread takes locks of one rank in the order of their numbers
     */
    public RankedLock(String name, int rank, long number) {
        this.name = name;
        this.rank = rank;
        this.number = number;
    }

    @Override
    public void lock() {
        checkOrder();
        super.lock();
        noteHeld();
    }

    @Override
    public boolean tryLock(long timeout, TimeUnit unit) throws InterruptedException {
        checkOrder();
        boolean got = super.tryLock(timeout, unit);
        if (got) {
            noteHeld();
        }
        return got;
    }

    @Override
    public boolean tryLock() {
        boolean got = super.tryLock();
        if (got) {
            noteHeld();
        }
        return got;
    }

    @Override
    public void unlock() {
        super.unlock();
        if (CHECKED) {
            Deque<RankedLock> held = HELD.get();
            boolean _ = held.removeFirstOccurrence(this);
            if (held.isEmpty()) {
                HELD.remove();
            }
        }
    }

    /**
     * Throws an {@link AssertionError} if assertions are on and this thread must not wait for this
     * lock. For a caller that tries the lock first, and waits only when it is busy.
     */
    public void checkOrder() {
        if (!CHECKED || isHeldByCurrentThread()) {
            return;
        }
        for (RankedLock other : HELD.get()) {
            if (other.rank > rank || (other.rank == rank && other.number >= number)) {
                throw new AssertionError(
                        "lock order: %s (%d.%d) is asked for with %s (%d.%d) held"
                                .formatted(
                                        name, rank, number, other.name, other.rank, other.number));
            }
        }
    }

    private void noteHeld() {
        if (CHECKED) {
            HELD.get().push(this);
        }
    }
}
