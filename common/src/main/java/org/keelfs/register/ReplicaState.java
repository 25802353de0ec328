package org.keelfs.register;

/**
 * Durable state of one chunk at one node, besides its sectors.
 *
 * @param status whether the replica can be used
 * @param promised p: highest epoch seen
 * @param sealed s, at most p: highest epoch whose opening this replica took part in
 * @param digest over all sectors in place
 */
public record ReplicaState(Status status, long promised, long sealed, Digest digest) {
    /** Whether a copy can be used. */
    public enum Status {
        /** A working copy. */
        LIVE,
        /**
         * The chunk has left this node (R11). Everything but an INSTALL of a later epoch gets
         * STALE.
         */
        TOMBSTONE,
        /**
         * The replica has lost acknowledged data (R12). It serves nothing, and accepts only an
         * INSTALL of a later epoch.
         */
        DAMAGED
    }

    /** The state of a chunk that this node never had. */
    static final ReplicaState UNKNOWN = new ReplicaState(Status.LIVE, 0, 0, Digest.EMPTY);

    /** Returns this state with the promise raised to at least this epoch. */
    ReplicaState promising(long epoch) {
        return epoch > promised ? new ReplicaState(status, epoch, sealed, digest) : this;
    }

    /** A working copy, sealed in this epoch, with these sectors. */
    static ReplicaState sealedIn(long epoch, Digest digest) {
        return new ReplicaState(Status.LIVE, epoch, epoch, digest);
    }
}
