package org.keelfs.lock;

import java.util.List;

/** A request of a session about the locks of one inode. */
public sealed interface LockOp {
    /** A request about one range of one owner. */
    sealed interface OfRange extends LockOp {
        /** The requested lock. For an unlock, its type is ignored. */
        RangeLock range();
    }

    /**
     * Get or convert a lock.
     *
     * @param waits whether the request may wait
     * @param waiter the session's number for the wait. A repeated request with the same number
     *     keeps its place.
     */
    record Lock(RangeLock range, boolean waits, long waiter) implements OfRange {}

    /** Release a range. */
    record Unlock(RangeLock range) implements OfRange {
        public Unlock(LockOwner owner, long start, long end) {
            this(new RangeLock(owner, false, start, end, 0));
        }
    }

    /** Find a lock that conflicts with this one. */
    record Test(RangeLock range) implements OfRange {}

    /** Cancel a waiting request, unless the lock has already been granted. */
    record Cancel(RangeLock range, long waiter) implements OfRange {}

    /** Return a delegation, with all locks that were granted under it. */
    record HandOver(List<RangeLock> locks) implements LockOp {
        public HandOver {
            locks = List.copyOf(locks);
        }
    }

    /**
     * Tell the server which locks a new process of the mount has taken over. The session keeps
     * those, as far as it has them, and gives up its other locks, its waits and its delegation.
     */
    record Keep(List<RangeLock> locks) implements LockOp {
        public Keep {
            locks = List.copyOf(locks);
        }
    }

    /**
     * Tell a restarted server about the session's locks.
     *
     * @param delegated whether the session has the delegation; {@code locks} is empty then
     */
    record Reclaim(List<RangeLock> locks, boolean delegated) implements LockOp {
        public Reclaim {
            locks = List.copyOf(locks);
        }
    }
}
