package org.keelfs.cli.host;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.AtomicFile;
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

    /**
     * Returns the file named by KEELFS_PASSWORD_FILE, or null if the variable is unset or empty.
     */
    public static @Nullable Path ofEnvironment() {
        return System.getenv("KEELFS_PASSWORD_FILE") instanceof String named && !named.isEmpty()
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

    /** Returns the password or key in a file. */
    public static byte[] read(Path file) throws IOException {
        return SecretFile.read(file).secret();
    }
}
