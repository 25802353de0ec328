package org.keelfs.client.quorum;

/**
 * The setting {@code relay}: when a client sends a large write to one replica, which passes it on.
 */
public enum RelayMode {
    /** For streams, and on a slow link ({@link RelayPolicy}). */
    AUTO,
    /** Always. */
    ON,
    /** Never. */
    OFF
}
