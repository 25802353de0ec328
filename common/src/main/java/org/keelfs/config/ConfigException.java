package org.keelfs.config;

/** A setting or an input file that cannot be used. The message is one line with its origin. */
public final class ConfigException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    public ConfigException(String message) {
        super(message, null, false, false);
    }
}
