package org.keelfs.it.system.host;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.locks.LockSupport;

/** A fair, reentrant read-write lock on intervals of numbers. A wait cannot be interrupted. */
public final class IntervalLock {
    /** A granted lock, for try-with-resources. */
    public interface Held extends AutoCloseable {
        /** Stands for a lock that was not needed. */
        Held NONE = () -> {};

        @Override
        void close();
    }

    private record Claim(long from, long to, boolean exclusive, Thread thread) {
        boolean conflictsWith(Claim other) {
            return !thread.equals(other.thread)
                    && (exclusive || other.exclusive)
                    && from < other.to
                    && other.from < to;
        }
    }

    /** The granted and the waiting claims, in the order of their arrival. */
    private final List<Claim> claims = new ArrayList<>();

    private boolean disabled;

    /** Locks all numbers. */
    public Held lock(boolean exclusive) {
        return lock(0, Long.MAX_VALUE, exclusive);
    }

    /** Locks the numbers from {@code from} up to, but not including, {@code to}. */
    public Held lock(long from, long to, boolean exclusive) {
        var own = new Claim(from, to, exclusive, Thread.currentThread());
        for (Claim claim : claims) {
            if (claim.thread.equals(own.thread) && claim.from <= from && claim.to >= to) {
                return Held.NONE;
            }
        }
        claims.add(own);
        boolean interrupted = false;
        while (mustWait(own)) {
            LockSupport.park();
            interrupted |= Thread.interrupted();
        }
        if (interrupted) {
            own.thread.interrupt();
        }
        return () -> release(own);
    }

    /**
     * Disables the lock permanently, so that no thread blocks on a holder that may have been
     * killed.
     */
    public void disable() {
        disabled = true;
        claims.forEach(claim -> LockSupport.unpark(claim.thread));
    }

    /** Releases the granted and the waiting claims of threads that have been killed. */
    public void releaseAllOf(Collection<Thread> threads) {
        claims.stream()
                .filter(claim -> threads.contains(claim.thread))
                .toList()
                .forEach(this::release);
    }

    private boolean mustWait(Claim claim) {
        return !disabled
                && claims.subList(0, claims.indexOf(claim)).stream().anyMatch(claim::conflictsWith);
    }

    private void release(Claim released) {
        claims.remove(released);
        for (Claim claim : claims) {
            if (claim.conflictsWith(released) && !mustWait(claim)) {
                LockSupport.unpark(claim.thread);
            }
        }
    }
}
