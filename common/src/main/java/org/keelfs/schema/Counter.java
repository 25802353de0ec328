package org.keelfs.schema;

/** Numbers that the metadata server draws or counts. Each is one row of {@link NamespaceTables}. */
public enum Counter {
    /** Last inode number drawn. */
    INODE,
    /** Last chunk id drawn. */
    CHUNK,
    /** Last session id drawn. */
    SESSION,
    /**
     * Last epoch reserved. The server reserves ranges here and draws from them (DESIGN,
     * "Registers").
     */
    EPOCH,
    /** Last storage node number drawn. */
    NODE,
    /** Last volume number drawn. */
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
    /** Last number drawn for a truncation in a {@link RemovalRow}. */
    REMOVAL,
    /** Not 0: an administrator has paused healing. */
    HEALING_PAUSED,
    /** Bytes per second that an administrator allows each node to copy; 0: as configured. */
    HEALING_RATE,
    /** Time of the last {@link RevocationRow}, milliseconds since 1970. */
    REVOKED_MS,
    /**
     * Not 0: the database is an older copy, and no repair has ended since. Grows when the replicas
     * have to be searched anew ({@link org.keelfs.namespace.Restores}).
     */
    RESTORE,
    /** After a restore: the replicas of the chunks up to this id have been searched. */
    SEARCHED_CHUNK,
    /** The last chunk id that the restored database had drawn; 0: there was no restore. */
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
    /** The hidden ones among {@link #SNAPSHOTS}. */
    HIDDEN_SNAPSHOTS
}
