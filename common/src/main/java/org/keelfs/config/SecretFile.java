package org.keelfs.config;

import java.io.IOException;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.util.Set;

/**
 * Locates and checks files that contain a password or a private key, which only their owner may
 * read.
 */
public final class SecretFile {
    private static final Set<PosixFilePermission> READ_BY_OTHERS =
            Set.of(PosixFilePermission.GROUP_READ, PosixFilePermission.OTHERS_READ);

    /** The file with the password of a host's first volume. */
    public static final String FIRST_PASSWORD = "volume.pass";

    private SecretFile() {}

    /**
     * Returns the file for the generated password of an additional volume, next to that of the
     * first volume.
     */
    public static Path ownPassword(Path first, String volume) {
        return first.resolveSibling(
                "volume-" + URLEncoder.encode(volume, StandardCharsets.UTF_8) + ".pass");
    }

    /**
     * Returns the password file of a volume. This is its {@link #ownPassword} if that file exists
     * and the configured file is named {@link #FIRST_PASSWORD}, and otherwise the configured file.
     */
    public static Path passwordOf(Path configured, String volume) {
        Path own = ownPassword(configured, volume);
        return configured.endsWith(FIRST_PASSWORD) && Files.exists(own) ? own : configured;
    }

    /** Reads a password or a key. Throws {@link ConfigException} if others can read it too. */
    public static SecretText read(Path file) throws IOException {
        requirePrivate(file);
        SecretText text = SecretText.read(file);
        if (text.readings().isEmpty()) {
            throw new ConfigException("no password in " + file);
        }
        return text;
    }

    /**
     * Rejects a file that the group or others can read. Pipes are accepted. So is a missing file,
     * because the attempt to read it gives a better message.
     *
     * @throws ConfigException with the command that fixes the permissions
     */
    public static void requirePrivate(Path file) throws IOException {
        if (Files.isDirectory(file)) {
            throw new ConfigException(file + " is a directory, not a file");
        }
        if (Files.isRegularFile(file)
                && Files.getPosixFilePermissions(file).stream()
                        .anyMatch(READ_BY_OTHERS::contains)) {
            throw new ConfigException(
                    file
                            + " can be read by other users: run chmod 600 "
                            + file
                            + " and start again");
        }
    }
}
