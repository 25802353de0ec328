package org.keelfs.schema;

/**
 * Revoked certificates. Nodes keep these rows, so they outlive a restore of the metadata. That is
 * why a private volume has one too ({@link VolumeOwner#revocation}), with a generation in the place
 * of the time.
 *
 * @param name common name in the certificates
 * @param untilMs certificates issued up to this time are refused; milliseconds since 1970
 */
public record RevocationRow(String name, long untilMs) {
    /** The start of the names that belong to private volumes. */
    public static final String OF_KEYS = "keys:";
}
