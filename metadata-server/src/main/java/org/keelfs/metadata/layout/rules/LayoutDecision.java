package org.keelfs.metadata.layout.rules;

/** The decision about a request for a chunk (rule R3), before anything is recorded. */
public enum LayoutDecision {
    /** No chunk exists and none is to be created, so the range reads as zeros. */
    ABSENT,
    /** Create the chunk, OPEN in a new epoch. */
    CREATE,
    /** Copy the frozen chunk. The session seals the copy in a new epoch. */
    COPY,
    /**
     * A snapshot shares the chunk, and its last writer has not handed it over. The server seals it
     * for readers first.
     */
    SETTLE,
    /** The chunk is erasure-coded and has no replicas, so the session reads its pack. */
    PACKED,
    /** Create an empty chunk over the pack of a packed one. The session seals it. */
    OVERLAY,
    /** The chunk is OPEN in its current epoch, which this session may use. */
    GO_ON,
    /** The chunk is OPEN in its current epoch, and this session becomes its writer. */
    TAKE_OVER,
    /** The session's own seal in the current epoch is still under way. */
    CONTINUE_SEAL,
    /** Allocate a new epoch, in which the session seals the chunk. */
    FRESH,
    /** Another session is sealing the chunk, so this one must wait. */
    WAIT,
    /** The session does not hold the necessary lease. */
    NO_LEASE;

    /** Whether the position gets a new chunk. */
    boolean makesChunk() {
        return this == CREATE || this == COPY || this == OVERLAY;
    }
}
