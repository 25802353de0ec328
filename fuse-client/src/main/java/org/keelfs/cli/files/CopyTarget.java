package org.keelfs.cli.files;

import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;

/** The path that {@code put} or {@code get} writes. */
final class CopyTarget {
    private CopyTarget() {}

    /**
     * Returns the one of the two arguments that is not empty.
     *
     * @param usage the message if both or none are given
     * @throws CliException also if only a directory can have this path (POSIX, "Pathname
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
