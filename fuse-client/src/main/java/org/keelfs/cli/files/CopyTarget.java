package org.keelfs.cli.files;

import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;

/** The path that {@code put} or {@code get} writes. */
final class CopyTarget {
    private CopyTarget() {}

    /**
     * Returns whichever of the two arguments is not empty.
     *
     * @param usage the message if both or neither are given
     * @throws CliException also if the path can only name a directory (POSIX, "Pathname
     *     Resolution")
     */
    static String of(String parameter, String option, String usage) {
        if (parameter.isEmpty() == option.isEmpty()) {
            throw new CliException(ExitCode.USAGE, usage);
        }
        String path = parameter.isEmpty() ? option : parameter;
        if (path.endsWith("/") || path.endsWith("/.")) {
            throw new CliException(
                    ExitCode.USAGE, path + " names a directory: add the name of the file");
        }
        return path;
    }
}
