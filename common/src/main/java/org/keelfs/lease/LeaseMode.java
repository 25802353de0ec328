package org.keelfs.lease;

/** What a lease allows a session to do with an inode. Each mode includes the modes before it. */
public enum LeaseMode {
    NONE,
    /**
     * Allows caching attributes, directory entries (including negative ones), layout and data.
     * Several sessions can hold READ at once.
     */
    READ,
    /**
     * Also allows changing the inode and buffering the changes. No other session has a lease on the
     * inode then.
     */
    WRITE;

    /** Whether this mode includes {@code needed}. */
    public boolean covers(LeaseMode needed) {
        return compareTo(needed) >= 0;
    }

    /** Whether two sessions may hold these modes at the same time. */
    public boolean isCompatible(LeaseMode other) {
        return this == NONE || other == NONE || (this == READ && other == READ);
    }
}
