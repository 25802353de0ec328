package org.keelfs.audit;

import java.time.Instant;
import java.time.temporal.ChronoUnit;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.wire.proto.AuditProto.AuditEvent;
import org.keelfs.wire.proto.AuditProto.AuditSource;

/**
 * An entry of the audit log, as the command line and the dashboard show it.
 *
 * @param time ISO 8601, UTC
 * @param uid null if the entry does not belong to a single user
 * @param source "server" if the server observed the event, "mount" if a mount reported it
 * @param result "ok", or the name of an errno
 * @param count number of events that this entry represents
 */
public record AuditLine(
        long record,
        String time,
        String who,
        @Nullable Long uid,
        long session,
        String source,
        String action,
        String path,
        String target,
        long inode,
        String detail,
        String result,
        long count) {
    /** Converts an event from a server's reply. */
    public static AuditLine of(AuditEvent event) {
        return new AuditLine(
                event.getRecord(),
                time(event.getTimeMs()),
                event.getWho(),
                event.hasUid() ? Long.valueOf(Integer.toUnsignedLong(event.getUid())) : null,
                event.getSession(),
                event.getSource() == AuditSource.REPORTED_BY_MOUNT ? "mount" : "server",
                event.getAction(),
                event.getPath(),
                event.getTarget(),
                event.getInode(),
                event.getDetail(),
                event.getErrno() == 0 ? "ok" : Errno.of(event.getErrno()).name(),
                1 + event.getRepeats());
    }

    /** Milliseconds since 1970 as a time in UTC, to the second. */
    public static String time(long timeMs) {
        return Instant.ofEpochMilli(timeMs).truncatedTo(ChronoUnit.SECONDS).toString();
    }
}
