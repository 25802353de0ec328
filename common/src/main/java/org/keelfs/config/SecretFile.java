package org.keelfs.config;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.util.Set;

/** Files with a password or a private key, which only their owner may read. */
public final class SecretFile {
    private static final Set<PosixFilePermission> READ_BY_OTHERS =
            Set.of(PosixFilePermission.GROUP_READ, PosixFilePermission.OTHERS_READ);

    private SecretFile() {}

    /**
     * Refuses a file that the group or others can read. Pipes pass. A missing file passes too:
     * reading it gives a better message.
     *
     * @throws ConfigException with the command that repairs it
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
