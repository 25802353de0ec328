package org.keelfs.cli;

/**
 * A failure with a message of one line. The failure ends the command with this {@link ExitCode}.
 */
final class CliException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    private final int code;

    CliException(int code, String message) {
        super(message, null, false, false);
        this.code = code;
    }

    int code() {
        return code;
    }
}
