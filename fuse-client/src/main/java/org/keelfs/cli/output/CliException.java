package org.keelfs.cli.output;

/**
 * A failure with a message of one line. The failure ends the command with this {@link ExitCode}.
 */
public final class CliException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    private final int code;

    public CliException(int code, String message) {
        super(message, null, false, false);
        this.code = code;
    }

    /** One of {@link ExitCode}. */
    public int code() {
        return code;
    }
}
