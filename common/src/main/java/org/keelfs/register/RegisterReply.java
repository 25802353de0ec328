package org.keelfs.register;

import java.util.List;

/**
 * A replica's reply to a {@link RegisterRequest}. STALE and UNSEALED are never an acknowledgement.
 */
public sealed interface RegisterReply {
    /** The reply to PROMISE. */
    record Promised(long sealed, Digest digest) implements RegisterReply {}

    /**
     * The reply to STAMPS. The runs ascend and do not overlap, and sectors that were never written
     * are omitted.
     */
    record StampsAnswer(List<StampRun> stamps, long sealed, Digest digest)
            implements RegisterReply {}

    /**
     * The reply to READ and FETCH. The runs ascend and do not overlap, and sectors that were never
     * written are omitted.
     */
    record Values(List<ValueRun> values) implements RegisterReply {}

    /** The reply to STAGE. */
    record Staged() implements RegisterReply {}

    /** The reply to an INSTALL that has itself applied the fixes. */
    record Applied(int allocatedDelta) implements RegisterReply {}

    /**
     * The reply to INSTALL and STAGE if the replica is already sealed in this or a later epoch.
     * Nothing changed.
     */
    record Have(long sealed, Digest digest) implements RegisterReply {}

    /**
     * The reply to WRITE: this value or a newer one is durable.
     *
     * @param allocatedDelta change in the number of sectors that hold data
     * @param digest the replica's digest after the write
     */
    record Stored(int allocatedDelta, Digest digest) implements RegisterReply {}

    /** The successful reply to PROBE. */
    record ProbeOk() implements RegisterReply {}

    /**
     * The reply to any request if a later epoch is promised, or the request's epoch is not above
     * the node's floor. Nothing changed. A promise below the request's epoch comes from a
     * tombstone. That replica is empty, has no vote, and accepts only an INSTALL.
     */
    record Stale(long promised) implements RegisterReply {}

    /** The reply to READ and WRITE if this replica is not sealed in the request's epoch. */
    record Unsealed(long sealed) implements RegisterReply {}

    /**
     * This replica cannot serve the request: it never had the chunk, lost it, or its copy is
     * damaged.
     */
    record Refused(Reason reason) implements RegisterReply {}

    /** Why a replica refuses. */
    enum Reason {
        /** READ or PROBE of a chunk that this node does not have. */
        UNKNOWN_CHUNK,
        /** The capability does not name this node as a member. */
        NOT_A_MEMBER,
        /** The chunk's copy here is damaged and waits for an INSTALL of a later epoch (R12). */
        DAMAGED,
        /** The fixes of an INSTALL do not give its digest; nothing changed. */
        DIGEST_MISMATCH,
        /** There is no free space for the data. Nothing changed. */
        NO_SPACE,
        /** This replica of a copy does not have the contents of its origin yet. */
        UNCOPIED,
        /** This store may lack data of the chunk (R12): only healing gives it a vote again. */
        NON_VOTING
    }
}
