package org.keelfs.schema;

import org.keelfs.model.SessionId;
import org.keelfs.model.SessionPrivileges;

/**
 * The stored state of a mount's session.
 *
 * @param id never reused
 * @param mountId stable identity of the mount, 16 bytes; must not be modified
 * @param volume number of its volume
 * @param state see {@link State}
 * @param certificate SHA-256 of the role and name in the client's certificate, 32 bytes; must not
 *     be modified
 * @param answeredSequence sequence number of the last command that was replied to
 * @param acknowledgedSequence the client has received the replies up to this command, so they are
 *     deleted
 * @param pool inode numbers that the session may give to new inodes
 * @param leaseTermMs the lease term that the mount was told for this session. Every later server
 *     waits for this term, whatever its own setting is.
 * @param privileges its role, and the ids that it may act as
 * @param site lets a later leader name a mount that is absent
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
        SessionPrivileges privileges,
        LastSuspension suspension,
        MountSite site) {
    /** The host and the mount point that a mount has reported, or empty strings. */
    public record MountSite(String host, String directory) {
        /** The value for a new session. */
        public static final MountSite UNKNOWN = new MountSite("", "");
    }

    /**
     * The last suspension of a session.
     *
     * @param allowed whether its client is able to resume; other sessions are evicted instead
     * @param epoch greater than all epochs that the session had before; 0 if it was never suspended
     * @param sinceMs when it was suspended, in milliseconds since 1970; 0 if it is not suspended
     *     now
     */
    public record LastSuspension(boolean allowed, long epoch, long sinceMs) {
        /** The value for a new session. */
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

    /**
     * Creates an open session without a mount id or certificate, because commands do not read
     * these.
     */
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
                SessionPrivileges.ROOT,
                LastSuspension.NONE,
                MountSite.UNKNOWN);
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
                privileges,
                new LastSuspension(true, epoch, sinceMs),
                site);
    }

    public SessionRow withSite(MountSite newSite) {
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
                privileges,
                suspension,
                newSite);
    }

    public SessionRow withPrivileges(SessionPrivileges narrower) {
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
                narrower,
                suspension,
                site);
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
                privileges,
                suspension,
                site);
    }
}
