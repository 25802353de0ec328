package org.keelfs.audit;

import org.keelfs.base.Clock;

/**
 * The author and the time of a record in the audit log.
 *
 * @param who name in the certificate of a person or host
 * @param timeMs wall clock of the leader, milliseconds since 1970
 * @param diskFull only the reserve of the server's disk is left
 */
public record AuditStamp(String who, long timeMs, boolean diskFull) {
    /**
     * The author of what the metadata server notes about the log itself. No certificate has this
     * name.
     */
    static final String SERVER = "(server)";

    /** A stamp with the present time. */
    public static AuditStamp now(String who, Clock clock) {
        return new AuditStamp(who, clock.wallNs() / 1_000_000);
    }

    /** A stamp on a disk with room. */
    public AuditStamp(String who, long timeMs) {
        this(who, timeMs, false);
    }
}
