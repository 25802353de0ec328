package org.keelfs.client.lock;

import org.keelfs.client.api.Job;
import org.keelfs.lock.LockKind;
import org.keelfs.lock.LockOwner;
import org.keelfs.lock.RangeLock;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;

/**
 * A lock that a program asks for.
 *
 * @param owner the kernel's number for the process or open file description
 * @param exclusive a write lock, else a read lock
 * @param end last byte; {@link RangeLock#END_MAX}: to the end, however the file grows
 * @param waits whether the call may wait for the lock
 * @param job relies on the lock once it is granted
 */
public record LockWant(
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
     * @param number the kernel's owner, but for flock(2) the handle. The kernel names an open file
     *     description by its address, and may use the address again before this mount hears of the
     *     end of the old one.
     */
    static LockOwner owner(long session, LockKind kind, long number) {
        return new LockOwner(new SessionId(session), kind, number);
    }

    RangeLock lock(long session, int host) {
        long process = ((long) host << 32) | Integer.toUnsignedLong(pid);
        return new RangeLock(owner(session), exclusive, start, end, process);
    }
}
