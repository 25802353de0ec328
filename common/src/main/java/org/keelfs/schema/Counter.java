package org.keelfs.schema;

/**
 * The id sequences, counts and flags that the metadata server stores. Each is one row of {@link
 * NamespaceTables}.
 */
public enum Counter {
    /** Last allocated inode number. */
    INODE,
    /** Last allocated chunk id. */
    CHUNK,
    /** Last allocated session id. */
    SESSION,
    /**
     * Last reserved epoch. The server reserves ranges here and allocates epochs from them (DESIGN,
     * "Registers").
     */
    EPOCH,
    /** Last allocated storage node number. */
    NODE,
    /** Last allocated volume number. */
    VOLUME,
    /** Inodes that exist, orphans included. */
    LIVE_INODES,
    /** Chunks that exist, without those in the garbage queue. */
    LIVE_CHUNKS,
    /**
     * Sessions up to this number count as evicted unless they are on record ({@link
     * org.keelfs.namespace.Evicted}).
     */
    EVICTED_FLOOR,
    /** Last number allocated for a truncation in a {@link RemovalRow}. */
    REMOVAL,
    /** Nonzero if an administrator has paused healing. */
    HEALING_PAUSED,
    /**
     * Bytes per second that an administrator allows each node to copy, or 0 to use the configured
     * rate.
     */
    HEALING_RATE,
    /** Time of the last {@link RevocationRow}, milliseconds since 1970. */
    REVOKED_MS,
    /**
     * Nonzero if the database is an older copy and no repair has completed since. It is incremented
     * when the search for replicas has to start over ({@link org.keelfs.namespace.Restores}).
     */
    RESTORE,
    /** After a restore, the highest chunk id up to which the search for replicas is complete. */
    SEARCHED_CHUNK,
    /** The last chunk id that the restored database had allocated, or 0 if there was no restore. */
    RESTORED_CHUNK,
    /** Snapshots of all volumes, also those that are being deleted. */
    SNAPSHOTS,
    /** The format of the rows ({@link MetadataFormat}); 0 until it is first raised. */
    FORMAT,
    /**
     * The epoch of the newest suspension, while any session is suspended; else 0 ({@link
     * org.keelfs.namespace.Suspensions}).
     */
    SUSPENDED_AT,
    /** The number of hidden snapshots among {@link #SNAPSHOTS}. */
    HIDDEN_SNAPSHOTS,
    /** Nonzero if an administrator has chosen to run only one metadata server. */
    SINGLE_METADATA,
    /** Nonzero once a volume or a pack has had a disk class. Until then, classes have no effect. */
    DISK_CLASSES
}
