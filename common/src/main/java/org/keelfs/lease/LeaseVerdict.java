package org.keelfs.lease;

/** What has become of a lease during a suspension. The ordinals are on the wire. */
public enum LeaseVerdict {
    /** The session does not get the lease back. */
    LOST,
    /** The lease was never broken. */
    KEPT,
    /**
     * The lease was broken, and is granted again. No other session has changed or locked the inode.
     */
    UNCHANGED,
    /** The same for a directory that has changed. Its other names are no conflict. */
    CHANGED
}
