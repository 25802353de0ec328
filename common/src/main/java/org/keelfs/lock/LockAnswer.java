package org.keelfs.lock;

import org.jspecify.annotations.Nullable;

/**
 * Answer to a {@link LockOp}.
 *
 * @param conflict a lock that forbids the wanted one, or null
 * @param delegated whether the session grants all locks of this inode itself from now on, until the
 *     server recalls this delegation
 */
public record LockAnswer(Status status, @Nullable RangeLock conflict, boolean delegated) {
    /** Outcome of an operation. */
    public enum Status {
        /** Done. For a test: no lock forbids the wanted one. */
        DONE,
        /** Another lock forbids the wanted one, and the request must not wait. */
        CONFLICT,
        /** The request waits. The session gets a notice when it has the lock. */
        WAITING,
        /** Another session must hand over first. The session asks again after a notice. */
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
         * Ask again later: the server does not know all locks of before its restart yet, or has no
         * room.
         */
        GRACE,
        /** Too late to reclaim the lock, or another session has a conflicting one. */
        LOST
    }

    /** Returns a reply that has only a status. */
    public static LockAnswer of(Status status) {
        return new LockAnswer(status, null, false);
    }
}
