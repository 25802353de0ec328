package org.keelfs.lock;

import org.jspecify.annotations.Nullable;

/**
 * The reply to a {@link LockOp}.
 *
 * @param conflict a lock that conflicts with the requested one, or null
 * @param delegated whether the session grants all locks of this inode itself from now on, until the
 *     server recalls this delegation
 */
public record LockResult(Status status, @Nullable RangeLock conflict, boolean delegated) {
    /** Outcome of an operation. */
    public enum Status {
        /** The operation succeeded. For a test, no lock conflicts with the requested one. */
        DONE,
        /** Another lock conflicts with the requested one, and the request is non-blocking. */
        CONFLICT,
        /** The request waits. The session gets a notice when it has the lock. */
        WAITING,
        /**
         * Another session must return its lock delegation first. The session retries after a
         * notice.
         */
        RECALLING,
        /** Waiting would close a cycle of waits. */
        DEADLOCK,
        /** The wait has ended without the lock. */
        CANCELLED,
        /** The session would hold too many ranges. */
        TOO_MANY,
        /** A later request has overtaken this one, or it is too old to be known. No effect. */
        STALE,
        /**
         * Retry later: the server has not yet learned all locks from before its restart, or has no
         * capacity left.
         */
        GRACE,
        /** Too late to reclaim the lock, or another session has a conflicting one. */
        LOST
    }

    /** Returns a reply that has only a status. */
    public static LockResult of(Status status) {
        return new LockResult(status, null, false);
    }
}
