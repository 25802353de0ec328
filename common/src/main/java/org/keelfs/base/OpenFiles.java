package org.keelfs.base;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** The limit of this process for file descriptors. Stateless. */
public final class OpenFiles {
    /** The default of Linux. */
    private static final int USUAL_MAX = 4_096;

    /** RLIMIT_NOFILE. The JVM has raised it to the hard limit at its start. */
    public static final int MAX = read();

    private OpenFiles() {}

    private static int read() {
        String name = "Max open files";
        try {
            for (String line : Files.readAllLines(Path.of("/proc/self/limits"))) {
                if (line.startsWith(name)) {
                    String limits = line.substring(name.length()).strip();
                    return Integer.parseInt(limits.substring(0, limits.indexOf(' ')));
                }
            }
            return USUAL_MAX;
        } catch (IOException | NumberFormatException e) {
            return USUAL_MAX;
        }
    }
}
