package org.keelfs.base;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.HexFormat;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Replaces files atomically, so that a file has either its old or its new content after a crash.
 */
public final class AtomicFile {

    private AtomicFile() {}

    /**
     * Writes a temporary file next to the target, and renames it. The content and the directory
     * entry are durable on return.
     *
     * @param permissions as ls(1) shows them, for example {@code rw-------}
     */
    public static void write(Path file, byte[] content, String permissions) throws IOException {
        // Each writer uses its own temporary name. Otherwise one could rename the unfinished file
        // of another.
        String own = HexFormat.of().toHexDigits(ThreadLocalRandom.current().nextLong());
        Path beside = file.resolveSibling(file.getFileName() + "." + own + ".new");
        try {
            create(beside, content, permissions);
            Files.move(beside, file, StandardCopyOption.ATOMIC_MOVE);
        } finally {
            Files.deleteIfExists(beside);
        }
        fsync(file.toAbsolutePath().resolveSibling(""));
    }

    private static void create(Path beside, byte[] content, String permissions) throws IOException {
        // Open the file only once, because the owner of the directory could replace it with a
        // symbolic link.
        try (var channel =
                FileChannel.open(
                        beside,
                        Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE),
                        PosixFilePermissions.asFileAttribute(
                                PosixFilePermissions.fromString(permissions)))) {
            for (var rest = ByteBuffer.wrap(content); rest.hasRemaining(); ) {
                channel.write(rest);
            }
            channel.force(true);
        }
    }

    /** Makes the content of a file, or the entries of a directory, durable. */
    public static void fsync(Path path) throws IOException {
        try (var channel = FileChannel.open(path, StandardOpenOption.READ)) {
            channel.force(true);
        }
    }

    /** Whether this file is being written, or was left by a writer that was killed. */
    public static boolean isUnfinished(Path file) {
        return file.toString().matches(".*\\.\\p{XDigit}{16}\\.new");
    }
}
