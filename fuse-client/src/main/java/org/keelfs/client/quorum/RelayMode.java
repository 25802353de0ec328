package org.keelfs.client.quorum;

/**
 * The setting {@code relay}: when a client sends a large write to one replica, which passes it on.
 */
public enum RelayMode {
    /** While the client's line is slow ({@link RelayPolicy}). */
    AUTO,
    /** Always. */
    ON,
    /** Never. */
    OFF;

    /**
     * @throws IllegalArgumentException with a line for the user
     */
    public static RelayMode parse(String setting) {
        return switch (setting) {
            case "auto" -> AUTO;
            // YAML reads a bare on as true, and a bare off as false.
            case "on", "true" -> ON;
            case "off", "false" -> OFF;
            default ->
                    throw new IllegalArgumentException(
                            "setting 'relay': '" + setting + "' is none of auto, on and off");
        };
    }
}
