package org.keelfs.metadata.lease.table;

/** The suspension of one session (docs/design/suspension.md). Owned by the lease table. */
final class Suspension {
    enum Stage {
        /** The session is not suspended. */
        NONE,
        /** The session's suspension or resumption is being written to the log. */
        RECORDING,
        /** A conflict breaks the session's leases and locks at once. */
        SUSPENDED,
        /** The session is reclaiming, and other sessions wait for its leases again. */
        RESUMING
    }

    /** Whether the session may be suspended. If not, it is evicted instead. */
    boolean allowed;

    Stage stage = Stage.NONE;

    /** Epoch of the last suspension, or 0. */
    long epoch;

    /** Increases with each suspension in this term, including one that interrupts a resumption. */
    long incarnation;

    long expiresNs;

    /** False if the session had no lease under which it could change anything. */
    boolean mayHaveChanges;
}
