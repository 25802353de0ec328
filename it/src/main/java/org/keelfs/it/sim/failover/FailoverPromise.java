package org.keelfs.it.sim.failover;

/** What the metadata servers promise across a failover. A failed run names the broken promise. */
public enum FailoverPromise {
    /** A later leader has every command and every layout that was answered or seen. */
    NOTHING_ANSWERED_IS_LOST,
    /** A command has its effect once, however often it is sent. */
    COMMANDS_APPLY_ONCE,
    /** No mount reads stale state under a lease, and no two mounts use conflicting leases. */
    CACHES_ARE_COHERENT,
    /**
     * A server serves no call that arrives more than a second after the election of another (R10).
     */
    ONLY_A_LEADER_SERVES,
    /** A mount that reaches the servers keeps its session and its leases. */
    LEASES_SURVIVE,
    /** No epoch, and no number of an inode, a chunk or a session is used twice. */
    NUMBERS_ARE_UNIQUE,
    /** A node drops only chunks of removed files, which the committed rows have no more. */
    LIVE_CHUNKS_STAY,
    /** All servers go through the same tables, each of them the state after a whole record. */
    TABLES_ARE_EQUAL,
    /** The usage sums equal a recount. */
    SUMS_ARE_RIGHT,

    /**
     * A later leader has every snapshot, deletion of a snapshot, quota and role that was answered.
     */
    ADMIN_CHANGES_STAY,
    /**
     * A checkpoint equals the snapshots of its hold. The newest confirmed hold stays, and no other
     * one goes before most nodes know.
     */
    BACKUPS_ARE_EXACT,
    /**
     * A change that a mount sends after its suspension lands neither over another mount's change,
     * nor behind a read under a lock that it has lost.
     */
    NO_LATE_CHANGE_OVER_ANOTHER,
    /** A mount that resumes drops a change only for another mount's change, or for a lost lock. */
    ONLY_CONFLICTS_ARE_LOST,
    /** No queued command runs after an earlier one was dropped. */
    COMMANDS_KEEP_THEIR_ORDER,
    /** When the faults are over, all programs go on, and the garbage is dropped. */
    PROGRESS,
    /** No class of the product throws, and no server takes a failover for a restore. */
    NO_FAILURE
}
