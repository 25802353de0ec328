package org.keelfs.rpc;

/** How a call ended. The body may say more. Numbers on the wire are the ordinals: append only. */
public enum RpcStatus {
    /** The call succeeded, and the body is its reply. */
    OK,
    /**
     * The peer understood the call and refuses it: role, capability, or unknown session. The text
     * says why.
     */
    REFUSED,
    /** The deadline passed. The peer may have carried out the call. */
    DEADLINE,
    /** No connection, or it broke. The peer may have carried out the call. */
    UNREACHABLE,
    /** The caller cancelled. The peer may have carried out the call. */
    CANCELLED,
    /** The peer is overloaded and did not execute the call. */
    BUSY,
    /** The peer does not know the session: it evicted the session, or restarted without it. */
    SESSION_GONE,
    /** The capability has expired or its key is gone. Get a new one and send the call again. */
    CAPABILITY_EXPIRED,
    /** A bug or a dead store at the peer. Its log says more. */
    FAILED,
    /** This metadata server is not currently the leader, and did not execute the call. */
    NOT_LEADER
}
