package org.keelfs.schema;

/**
 * The revocation of the certificates with one name. Storage nodes keep these rows too, so they
 * survive a restore of the metadata. For that reason a private volume also has one ({@link
 * VolumeOwner#revocation}), which holds a key generation in place of the time.
 *
 * @param name common name in the certificates
 * @param untilMs certificates issued up to this time are refused; milliseconds since 1970
 */
public record RevocationRow(String name, long untilMs) {
    /** Prefix of the names that belong to private volumes. */
    public static final String OF_KEYS = "keys:";

    /** Prefix of the names that record a loss of permissions. They revoke no certificate. */
    public static final String OF_REDUCTIONS = "less:";
}
