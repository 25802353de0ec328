package org.keelfs.schema;

import org.keelfs.model.SessionId;
import org.keelfs.model.SessionRights;

/**
 * A mount's session.
 *
 * @param id never used twice
 * @param mountId stable identity of the mount, 16 bytes; not to be changed
 * @param volume number of its volume
 * @param state see {@link State}
 * @param certificate SHA-256 of role and name in the client's certificate, 32 bytes; not to be
 *     changed
 * @param answeredSequence the last command that is answered
 * @param acknowledgedSequence the session has the answers up to this command, so they are deleted
 * @param pool inode numbers that the session may give to new inodes
 * @param leaseTermMs the term that the mount learned with this session. Every later server waits
 *     for this term, whatever its own setting is.
 * @param rights its role, and the ids that it may speak for
 */
public record SessionRow(
        SessionId id,
        byte[] mountId,
        int volume,
        State state,
        byte[] certificate,
        long answeredSequence,
        long acknowledgedSequence,
        InodePool pool,
        int leaseTermMs,
        SessionRights rights,
        LastSuspension suspension) {
    /**
     * The last suspension of a session.
     *
     * @param allowed whether its client can resume. Others are evicted
     * @param epoch above all epochs that the session had before; 0: it was never suspended
     * @param sinceMs milliseconds since 1970; 0: it is not suspended now
     */
    public record LastSuspension(boolean allowed, long epoch, long sinceMs) {
        /** Of a new session. */
        public static final LastSuspension NONE = new LastSuspension(false, 0, 0);
    }

    /** State of a session. It only moves forward. */
    public enum State {
        /** The session may submit commands and hold leases. */
        OPEN,
        /** The session was declared dead. All its calls are refused. */
        EVICTED,
        /** The mount closed the session. */
        CLOSED
    }

    /** An open session without an identity, which commands do not read. */
    public static SessionRow open(SessionId id, int volume, InodePool pool) {
        return new SessionRow(
                id,
                new byte[0],
                volume,
                State.OPEN,
                new byte[0],
                0,
                0,
                pool,
                0,
                SessionRights.ROOT,
                LastSuspension.NONE);
    }

    public SessionRow withState(State newState) {
        return with(newState, answeredSequence, acknowledgedSequence, pool);
    }

    public SessionRow withSequences(long answered, long acknowledged) {
        return with(state, answered, acknowledged, pool);
    }

    public SessionRow withPool(InodePool newPool) {
        return with(state, answeredSequence, acknowledgedSequence, newPool);
    }

    /** Whether the session is open, but has to resume before it does anything. */
    public boolean isSuspended() {
        return state == State.OPEN && suspension.sinceMs() != 0;
    }

    /** This row with another suspension; the time is in milliseconds since 1970. */
    public SessionRow withSuspension(long epoch, long sinceMs) {
        return new SessionRow(
                id,
                mountId,
                volume,
                state,
                certificate,
                answeredSequence,
                acknowledgedSequence,
                pool,
                leaseTermMs,
                rights,
                new LastSuspension(true, epoch, sinceMs));
    }

    private SessionRow with(State newState, long answered, long acknowledged, InodePool newPool) {
        return new SessionRow(
                id,
                mountId,
                volume,
                newState,
                certificate,
                answered,
                acknowledged,
                newPool,
                leaseTermMs,
                rights,
                suspension);
    }
}
