package org.keelfs.audit;

import org.keelfs.base.Clock;

/**
 * The author and the time of a record in the audit log.
 *
 * @param who name in the certificate of a user or host
 * @param timeMs wall clock of the leader, milliseconds since 1970
 * @param diskFull whether only the reserved space of the server's disk is left
 */
public record AuditContext(String who, long timeMs, boolean diskFull) {
    /**
     * The author of what the metadata server notes about the log itself. No certificate has this
     * name.
     */
    static final String SERVER = "(server)";

    /** Creates an instance with the current time. */
    public static AuditContext now(String who, Clock clock) {
        return new AuditContext(who, clock.wallNs() / 1_000_000);
    }

    /** Creates an instance for a server whose disk is not full. */
    public AuditContext(String who, long timeMs) {
        this(who, timeMs, false);
    }
}
