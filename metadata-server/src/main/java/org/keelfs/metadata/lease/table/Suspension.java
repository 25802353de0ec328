package org.keelfs.metadata.lease.table;

/** The suspension of one session (docs/design/suspension.md). Owned by the lease table. */
final class Suspension {
    enum Stage {
        /** The session is not suspended. */
        NONE,
        /** Its suspension or its resumption is on its way into the log. */
        RECORDING,
        /** A conflict breaks its leases and locks at once. */
        SUSPENDED,
        /** It reclaims. Others wait for its leases again. */
        RESUMING
    }

    /** False: the session is evicted instead. */
    boolean allowed;

    Stage stage = Stage.NONE;

    /** Of the last suspension, or 0. */
    long epoch;

    /** Grows with each suspension in this term, also with one that ends a resumption. */
    long incarnation;

    long expiresNs;
}
