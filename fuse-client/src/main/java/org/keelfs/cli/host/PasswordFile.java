package org.keelfs.cli.host;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.AtomicFile;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.config.SecretFile;
import org.keelfs.crypto.GeneratedPassword;

/**
 * Reads the password of a volume. The password never comes from the command line, which other users
 * can see.
 */
public final class PasswordFile {
    private PasswordFile() {}

    /** Returns the file named by KEELFS_PASSWORD_FILE, or else the installation's password file. */
    public static Path defaultFile(InstallPaths paths) {
        return Objects.requireNonNullElse(ofEnvironment(), paths.password());
    }

    /** Returns the file named by KEELFS_PASSWORD_FILE, or null if the variable is not set. */
    public static @Nullable Path ofEnvironment() {
        return System.getenv("KEELFS_PASSWORD_FILE") instanceof String named
                ? Path.of(named)
                : null;
    }

    /** Generates a password and writes it durably, unless the file already exists. */
    public static void generateIfMissing(Path file) throws IOException {
        if (!Files.exists(file)) {
            byte[] line = (GeneratedPassword.random() + "\n").getBytes(StandardCharsets.US_ASCII);
            AtomicFile.write(file, line, "rw-------");
        }
    }

    /** Returns the password in a file, without the line end. */
    public static byte[] read(Path file) throws IOException {
        SecretFile.requirePrivate(file);
        byte[] bytes = Files.readAllBytes(file);
        int length = bytes.length;
        while (length > 0 && (bytes[length - 1] == '\n' || bytes[length - 1] == '\r')) {
            length--;
        }
        if (length == 0) {
            throw new CliException(ExitCode.USAGE, "no password in " + file);
        }
        byte[] password = Arrays.copyOf(bytes, length);
        Arrays.fill(bytes, (byte) 0);
        return password;
    }
}
