package org.keelfs.cli.host;

import java.io.ByteArrayOutputStream;
import java.io.Console;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.config.SecretFile;
import org.keelfs.config.SecretText;
import org.keelfs.crypto.TypedSecrets;

/**
 * Reads passwords and tokens from a file, from standard input, or from the terminal without an
 * echo.
 */
public final class SecretInput {
    /** The minimum length that NIST SP 800-63B sets for a user-chosen password. */
    private static final int PASSWORD_BYTES_MIN = 8;

    private static final int LINE_BYTES_MAX = 8_192;

    /** The common ending of the help text for options that name a file with a secret. */
    public static final String SOURCES =
            " in its first line; '-': the next line of standard input.";

    private SecretInput() {}

    /**
     * Reads one line.
     *
     * @param file the file to read. If null or "-", reads from the terminal, or from standard input
     *     if there is no terminal
     * @param what name of the secret, for the prompt
     */
    public static SecretText read(@Nullable Path file, String what) throws IOException {
        Console terminal = System.console();
        byte[] line;
        boolean isInput = file == null || file.toString().equals("-");
        if (isInput && terminal != null) {
            char[] typed = terminal.readPassword("%s: ", what);
            line = typed == null ? new byte[0] : new String(typed).getBytes(StandardCharsets.UTF_8);
        } else if (file == null || file.toString().equals("-")) {
            line = firstLine(System.in);
        } else {
            SecretFile.requirePrivate(file);
            try (InputStream in = Files.newInputStream(file)) {
                line = firstLine(in);
            }
        }
        var text = new SecretText(file == null || isInput ? "the input" : file.toString(), line);
        if (text.readings().isEmpty()) {
            throw new CliException(ExitCode.USAGE, "no " + what + " was given");
        }
        return text;
    }

    /** Returns the token given on the command line, or else reads it with {@link #read}. */
    public static String token(@Nullable String given, @Nullable Path file) throws IOException {
        if (given != null && file != null) {
            throw new CliException(ExitCode.USAGE, "give TOKEN or --token-file, not both");
        }
        return given != null
                ? given
                : new String(read(file, "token").secret(), StandardCharsets.UTF_8).strip();
    }

    /** Reads a new password. On a terminal, the user must type it twice. */
    public static byte[] newPassword(@Nullable Path file) throws IOException {
        return checked(read(file, "new password"), file);
    }

    /**
     * Reads a new login password. On a terminal, the user can choose a generated password instead
     * of typing one.
     */
    public static byte[] newLoginPassword(@Nullable Path file) throws IOException {
        Console terminal = System.console();
        if (file != null || terminal == null) {
            return newPassword(file);
        }
        char[] typed = terminal.readPassword("new password, or Enter for a generated one: ");
        if (typed == null) {
            throw new CliException(ExitCode.USAGE, "no new password was given");
        }
        return typed.length == 0
                ? generatedPassword()
                : checked(
                        new SecretText(
                                "the input", new String(typed).getBytes(StandardCharsets.UTF_8)),
                        null);
    }

    /** Generates a random login password, and prints it before the caller sets it. */
    public static byte[] generatedPassword() {
        String password = TypedSecrets.password();
        System.out.println("password: " + password);
        System.out.flush();
        if (System.out.checkError()) {
            throw new CliException(ExitCode.FAILURE, "the password cannot be printed");
        }
        return password.getBytes(StandardCharsets.US_ASCII);
    }

    private static byte[] checked(SecretText text, @Nullable Path file) throws IOException {
        byte[] password = text.newPassword();
        if (password.length < PASSWORD_BYTES_MIN) {
            throw new CliException(
                    ExitCode.USAGE,
                    "a password has at least " + PASSWORD_BYTES_MIN + " characters");
        }
        if (file == null
                && System.console() != null
                && !Arrays.equals(password, read(null, "repeated password").secret())) {
            throw new CliException(ExitCode.USAGE, "the two passwords differ");
        }
        return password;
    }

    private static byte[] firstLine(InputStream in) throws IOException {
        var line = new ByteArrayOutputStream();
        for (int next = in.read(); next >= 0 && next != '\n'; next = in.read()) {
            if (line.size() == LINE_BYTES_MAX) {
                throw new CliException(
                        ExitCode.USAGE, "the line is too long for a password or a token");
            }
            if (next != '\r') {
                line.write(next);
            }
        }
        return line.toByteArray();
    }
}
