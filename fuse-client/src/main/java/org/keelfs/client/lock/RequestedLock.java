package org.keelfs.client.lock;

import org.keelfs.client.api.Job;
import org.keelfs.lock.LockKind;
import org.keelfs.lock.LockOwner;
import org.keelfs.lock.RangeLock;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;

/**
 * An application's request for a file lock.
 *
 * @param owner the kernel's number for the process or open file description
 * @param exclusive true for a write lock, false for a read lock
 * @param end the last byte of the range; {@link RangeLock#END_MAX} means the end of the file,
 *     however much it grows
 * @param waits whether the call may wait for the lock
 * @param job the job that relies on the lock once it is granted
 */
public record RequestedLock(
        InodeId inode,
        long handle,
        LockKind kind,
        long owner,
        boolean exclusive,
        long start,
        long end,
        int pid,
        boolean waits,
        Job job) {
    LockOwner owner(long session) {
        return owner(session, kind, kind == LockKind.FLOCK ? handle : owner);
    }

    /**
     * Builds the identity of a lock's owner.
     *
     * @param number the kernel's owner number, or the handle for flock(2). The kernel identifies an
     *     open file description by its address, and may reuse the address before this mount learns
     *     that the old one was closed.
     */
    static LockOwner owner(long session, LockKind kind, long number) {
        return new LockOwner(new SessionId(session), kind, number);
    }

    RangeLock lock(long session, int host) {
        long process = ((long) host << 32) | Integer.toUnsignedLong(pid);
        return new RangeLock(owner(session), exclusive, start, end, process);
    }
}
