package org.keelfs.metadata.layout.rules;

/** The decision about a request for a chunk (rule R3), before anything is recorded. */
public enum LayoutDecision {
    /** There is no chunk and none is wanted: zeros. */
    ABSENT,
    /** Create the chunk, OPEN in a fresh epoch. */
    CREATE,
    /** Copy the frozen chunk. The session seals the copy in a fresh epoch. */
    COPY,
    /**
     * A snapshot shares the chunk, and its last writer has not handed it over. A node seals it for
     * readers first.
     */
    SETTLE,
    /** The chunk has no replicas: the session reads its pack. */
    PACKED,
    /** Create an empty chunk over the pack of a packed one. The session seals it. */
    OVERLAY,
    /** OPEN in its current epoch, which this session may use. */
    GO_ON,
    /** OPEN in its current epoch, and this session is its writer from now on. */
    TAKE_OVER,
    /** The session's own seal in the current epoch is still under way. */
    CONTINUE_SEAL,
    /** Draw a fresh epoch. The session seals the chunk. */
    FRESH,
    /** Another session seals. */
    WAIT,
    /** The session does not hold the necessary lease. */
    NO_LEASE;

    /** Whether the position gets a new chunk. */
    boolean makesChunk() {
        return this == CREATE || this == COPY || this == OVERLAY;
    }
}
