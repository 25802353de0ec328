package org.keelfs.cli.host;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;

/**
 * Owner of a new root directory.
 *
 * @param uid user, unsigned
 * @param gid group, unsigned
 */
public record Owner(int uid, int gid) {
    /** User and group of this process: the owner of its directory in proc(5). */
    public static Owner ofThisProcess() {
        try {
            return new Owner(ownId("unix:uid"), ownId("unix:gid"));
        } catch (IOException e) {
            throw new UncheckedIOException("cannot tell who runs this", e);
        }
    }

    private static int ownId(String attribute) throws IOException {
        Path self = Path.of("/proc/self");
        return (Integer) Objects.requireNonNull(Files.getAttribute(self, attribute));
    }

    /** Reads {@code UID:GID}, both decimal. */
    public static Owner parse(String text) {
        String[] ids = text.split(":", -1);
        try {
            if (ids.length == 2) {
                return new Owner(
                        Integer.parseUnsignedInt(ids[0]), Integer.parseUnsignedInt(ids[1]));
            }
        } catch (NumberFormatException e) {
            // The message below covers this case too.
        }
        throw new CliException(
                ExitCode.USAGE, "--owner takes two numbers, UID:GID, not '" + text + "'");
    }
}
