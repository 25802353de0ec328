package org.keelfs.fuse.kernel;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The files of one connection in fusectl (Documentation/filesystems/fuse.rst in Linux). Their
 * directory is named after the device number, which the next mount gets as soon as this one has
 * ended. This class therefore holds the directory open, and its paths never lead to another
 * connection. Thread-safe.
 */
final class ControlFiles implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ControlFiles.class);

    private static final Path CONNECTIONS = Path.of("/sys/fs/fuse/connections");

    /** MINORBITS of linux/kdev_t.h. */
    private static final int MINOR_BITS = 20;

    private static final int ENDED = -2;

    private final Path named;

    /** Negative if the directory is not open. */
    private final int descriptor;

    /**
     * @param isAlive whether the connection still exists; is asked once the directory is open
     */
    ControlFiles(MountPoint.Mounted mounted, BooleanSupplier isAlive) {
        named = directoryOf(mounted);
        int opened = Libc.CALLS.open(named.toString(), Libc.O_PATH | Libc.O_CLOEXEC);
        descriptor = isAlive.getAsBoolean() ? opened : ENDED;
        if (descriptor != opened) {
            int _ = Libc.CALLS.close(opened);
        }
    }

    /** The directory that has this device number now. As root, mounts fusectl if necessary. */
    static Path directoryOf(MountPoint.Mounted mounted) {
        String[] numbers = mounted.device().split(":", 2);
        long device = Long.parseLong(numbers[0]) << MINOR_BITS | Long.parseLong(numbers[1]);
        Path directory = CONNECTIONS.resolve(Long.toString(device));
        if (!Files.exists(directory) && Mounting.isRoot()) {
            int _ = Libc.CALLS.mount("fusectl", CONNECTIONS.toString(), "fusectl", 0, "");
        }
        return directory;
    }

    /** A path for this process, which is missing once the connection has ended. */
    Path file(String name) {
        return Path.of("/proc/self/fd/" + descriptor, name);
    }

    /** The file that aborts the connection, as a path for other processes. */
    Path abortFile() {
        return Path.of("/proc/%d/fd/%d/abort".formatted(ProcessHandle.current().pid(), descriptor));
    }

    /** Aborts the connection unless it has ended. Problems are logged. */
    void abort(Path dir) {
        try {
            Files.writeString(file("abort"), "1");
            LOG.info("aborted the connection of {}", dir);
        } catch (IOException e) {
            if (descriptor == -1) {
                LOG.error(
                        "cannot abort the connection of {}; as root: mount -t fusectl none {}; echo 1 > {}/abort",
                        dir,
                        CONNECTIONS,
                        named,
                        e);
            }
        }
    }

    /** The paths must not be used afterwards, because the descriptor's number is used again. */
    @Override
    public void close() {
        int _ = Libc.CALLS.close(descriptor);
    }
}
