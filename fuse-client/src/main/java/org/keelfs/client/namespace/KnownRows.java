package org.keelfs.client.namespace;

import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;

/** Tells which cached rows are up to date. */
interface KnownRows {
    /**
     * Returns whether a lease allows this mount to read (READ) or change (WRITE) the cached rows of
     * this inode, and no command in flight is changing them.
     */
    boolean covers(InodeId inode, LeaseMode needed);
}
