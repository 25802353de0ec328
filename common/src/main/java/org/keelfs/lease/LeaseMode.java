package org.keelfs.lease;

/**
 * What a lease allows a session to do with an inode (docs/design/leases.md). The two shared modes,
 * PERMISSIONS and DIRECT, are for inodes that several mounts change at the same time
 * (docs/design/sharing.md).
 */
public enum LeaseMode {
    NONE,
    /**
     * Allows caching the mode, owner, flags and extended attributes of a directory, but not its
     * entries, times or link count. Other sessions may change the entries without a recall.
     */
    PERMISSIONS,
    /**
     * Allows caching attributes, directory entries (including negative ones), layout and data.
     * Several sessions can hold READ at once.
     */
    READ,
    /**
     * Also allows changing the inode and buffering the changes. No other session has a lease on the
     * inode then.
     */
    WRITE,
    /**
     * Allows reading and overwriting the sectors of a file at the storage nodes, and caching its
     * permissions, link count and size, but no data and no times. Several sessions can hold DIRECT
     * at once, but no other mode.
     */
    DIRECT;

    /** Whether this mode allows everything that {@code needed} allows. */
    public boolean covers(LeaseMode needed) {
        return switch (needed) {
            case NONE -> true;
            case PERMISSIONS -> this != NONE;
            case READ -> this == READ || this == WRITE;
            case WRITE, DIRECT -> this == needed;
        };
    }

    /** Whether two sessions may hold these modes at the same time. */
    public boolean isCompatible(LeaseMode other) {
        return this == NONE
                || other == NONE
                || (this != WRITE && other != WRITE && (this == DIRECT) == (other == DIRECT));
    }

    /** Whether other sessions may change the contents of the inode while this mode is held. */
    public boolean isShared() {
        return this == PERMISSIONS || this == DIRECT;
    }
}
