package org.keelfs.lease;

/**
 * What happened to a lease while its session was suspended for being unreachable. The ordinals are
 * part of the wire format.
 */
public enum LeaseVerdict {
    /** The session does not get the lease back. */
    LOST,
    /** The lease was never broken. */
    KEPT,
    /**
     * The lease was broken, and is granted again. No other session has changed or locked the inode.
     */
    UNCHANGED,
    /**
     * The lease was broken, and is granted again. Another session has changed the entries of the
     * directory, or the names or attributes of the file. That conflicts with queued commands on the
     * inode, but not with dirty data.
     */
    CHANGED
}
