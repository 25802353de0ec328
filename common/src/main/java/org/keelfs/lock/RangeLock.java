package org.keelfs.lock;

import org.keelfs.base.Invariant;

/**
 * A held or requested lock on a range of bytes.
 *
 * @param exclusive true for a write lock, false for a read lock
 * @param start first byte, from 0
 * @param end last byte, at least start; {@link #END_MAX} extends to the end of the file, however it
 *     grows
 * @param process the mount's number for the process that set the lock, for F_GETLK; 0 if unknown
 */
public record RangeLock(LockOwner owner, boolean exclusive, long start, long end, long process) {
    /** The kernel's OFFSET_MAX. */
    public static final long END_MAX = Long.MAX_VALUE;

    public RangeLock {
        Invariant.check(start >= 0 && end >= start, "a lock from %d to %d", start, end);
    }

    /** Whether two owners cannot hold these locks at the same time. */
    public boolean conflicts(RangeLock other) {
        return owner.kind() == other.owner.kind()
                && (exclusive || other.exclusive)
                && start <= other.end
                && other.start <= end
                && !owner.equals(other.owner);
    }

    RangeLock from(long newStart) {
        return new RangeLock(owner, exclusive, newStart, end, process);
    }

    RangeLock upTo(long newEnd) {
        return new RangeLock(owner, exclusive, start, newEnd, process);
    }
}
