package org.keelfs.cli.output;

/** A failure that terminates the command with a one-line message and an {@link ExitCode}. */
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
