package org.keelfs.base;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.locks.LockSupport;

/**
 * Provides the file descriptor limit of this process, and retries opens while descriptors are
 * exhausted. Stateless.
 */
public final class OpenFiles {
    /** The default of Linux. */
    private static final int USUAL_MAX = 4_096;

    /** RLIMIT_NOFILE. The JVM has raised it to the hard limit at its start. */
    public static final int MAX = read();

    private static final long PATIENCE_NS = 60_000_000_000L;
    private static final long PAUSE_NS = 50_000_000;

    private OpenFiles() {}

    /**
     * A step that needs a descriptor.
     *
     * @param <T> what it opens
     */
    @FunctionalInterface
    public interface Opener<T> {
        /** Has no effect when it fails. */
        T open() throws IOException;
    }

    /**
     * Opens a file, retrying for up to a minute while the process or the system has no free
     * descriptor, because EMFILE and ENFILE do not indicate a disk failure.
     */
    public static <T> T patiently(Opener<T> opener) throws IOException {
        long beganNs = System.nanoTime();
        while (true) {
            try {
                return opener.open();
            } catch (IOException e) {
                // The JDK exposes the errno only through the message.
                if (!String.valueOf(e.getMessage()).contains("Too many open files")
                        || System.nanoTime() - beganNs > PATIENCE_NS) {
                    throw e;
                }
            }
            LockSupport.parkNanos(PAUSE_NS);
        }
    }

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
