package org.keelfs.schema;

/**
 * The last certificate that was issued for a name. The row is never deleted, so that a joining host
 * never gets the name of another one.
 *
 * @param role the role in lower case
 * @param issuedMs when the first certificate for this key was issued, in milliseconds since 1970
 * @param untilMs expiry time of the last renewal
 * @param keyHash SHA-256 of the public key
 * @param account the account of a host that was invited as unprivileged; otherwise empty
 */
public record CertificateRow(
        String name, String role, long issuedMs, long untilMs, byte[] keyHash, String account) {
    /** Returns a copy that expires no later than this time, in milliseconds since 1970. */
    public CertificateRow expiredAt(long timeMs) {
        return new CertificateRow(
                name, role, issuedMs, Math.min(untilMs, timeMs), keyHash, account);
    }

    /** Whether this certificate replaces or renews another one of its name. */
    public boolean isLaterThan(CertificateRow other) {
        return issuedMs == other.issuedMs ? untilMs > other.untilMs : issuedMs > other.issuedMs;
    }
}
