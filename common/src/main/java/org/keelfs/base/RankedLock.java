package org.keelfs.base;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;

/** A reentrant lock that reports to {@link LockOrder}. Any thread may try it without waiting. */
public final class RankedLock extends ReentrantLock {
    private static final long serialVersionUID = 1L;

    private final WaitRank rank;
    private final long number;

    /**
     * @param number a thread waits for locks of one rank only in the order of their numbers
     */
    public RankedLock(WaitRank rank, long number) {
        this.rank = rank;
        this.number = number;
    }

    @Override
    public void lock() {
        beforeWait();
        super.lock();
        LockOrder.onAcquired(rank, number);
    }

    @Override
    public boolean tryLock(long timeout, TimeUnit unit) throws InterruptedException {
        beforeWait();
        return record(super.tryLock(timeout, unit));
    }

    @Override
    public boolean tryLock() {
        return record(super.tryLock());
    }

    private boolean record(boolean acquired) {
        if (acquired) {
            LockOrder.onAcquired(rank, number);
        }
        return acquired;
    }

    @Override
    public void unlock() {
        super.unlock();
        LockOrder.onReleased(rank, number);
    }

    /** Declares the wait of a caller that tries the lock first, and blocks only if it is busy. */
    public void beforeWait() {
        if (!isHeldByCurrentThread()) {
            LockOrder.beforeWait(rank, number);
        }
    }
}
