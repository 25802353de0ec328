package org.keelfs.report;

import java.time.Instant;
import java.time.temporal.ChronoUnit;
import org.jspecify.annotations.Nullable;
import org.keelfs.wire.proto.MetadataProto.CertificateStatus;

/**
 * The latest certificate issued for a name, for display and as JSON. A null field is unknown.
 *
 * @param state valid, expired, revoked or unknown
 */
public record CertificateReport(
        String name,
        @Nullable String role,
        String state,
        @Nullable String issued,
        @Nullable String validUntil) {
    public static CertificateReport of(CertificateStatus status) {
        return new CertificateReport(
                status.getName(),
                status.getRole().isEmpty() ? null : status.getRole(),
                state(status),
                time(status.getIssuedMs()),
                time(status.getUntilMs()));
    }

    private static String state(CertificateStatus status) {
        if (status.getRevoked()) {
            return "revoked";
        }
        if (status.getUntilMs() == 0) {
            return "unknown";
        }
        return status.getUntilMs() < System.currentTimeMillis() ? "expired" : "valid";
    }

    private static @Nullable String time(long ms) {
        return ms == 0 ? null : Instant.ofEpochMilli(ms).truncatedTo(ChronoUnit.SECONDS).toString();
    }
}
