package org.keelfs.cli.host;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.List;
import org.keelfs.backup.BackupFile;
import org.keelfs.base.FileTrees;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;

/**
 * The data directory of a stopped server, locked so that a command such as a restore can replace
 * its database. The server's own lock is held until {@link #close}, so that the server cannot start
 * in between. Used by one thread.
 */
public final class DataDirectory implements AutoCloseable {
    /** A complete database that is about to replace the present one. */
    private static final String INCOMING = BackupFile.STORE + ".restored";

    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("uuuuMMdd'T'HHmmss.SSS'Z'").withZone(ZoneOffset.UTC);

    private final Path path;
    private final FileChannel lock;

    private DataDirectory(Path path, FileChannel lock) {
        this.path = path;
        this.lock = lock;
    }

    /**
     * Takes the lock that a running server holds.
     *
     * @param user who may be using the directory, for the error message
     * @throws CliException if the lock is held
     */
    public static DataDirectory lock(Path path, String user) throws IOException {
        FileChannel file =
                FileChannel.open(
                        path.resolve("lock"), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
        if (file.tryLock() == null) {
            file.close();
            throw new CliException(
                    ExitCode.IN_USE, "%s uses %s: stop it first".formatted(user, path));
        }
        return new DataDirectory(path, file);
    }

    /**
     * Returns the current time, formatted for the name of a database copy. Such names sort
     * chronologically.
     */
    public static String now() {
        return TIME.format(Instant.now());
    }

    /** Throws a {@link CliException} if one of these servers is running. */
    public static void requireStopped(List<ServerProcess> servers) throws IOException {
        for (ServerProcess server : servers) {
            if (Files.exists(server.store().resolve("lock"))) {
                lock(server.store(), server.name()).close();
            }
        }
    }

    /** Whether a directory has a database, or has one after {@link #finishReplacement}. */
    public static boolean hasDatabase(Path path) {
        return Files.isDirectory(path.resolve(BackupFile.STORE))
                || Files.isDirectory(path.resolve(INCOMING));
    }

    /** Creates a directory that only its owner may enter, unless it exists. */
    public static void makePrivate(Path directory) throws IOException {
        if (!Files.isDirectory(directory)) {
            Files.createDirectories(directory);
            Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwx------"));
            FileTrees.sync(directory.resolveSibling(""));
        }
    }

    /**
     * Moves the database and the Raft log into a new subdirectory, and returns that. The database
     * is moved first, because without its Raft log it would start as the database of a single
     * server.
     *
     * @param time becomes part of the subdirectory's name
     */
    public Path setAside(String time) throws IOException {
        Path aside = path.resolve("replaced-" + time);
        for (String name : List.of(BackupFile.STORE, "raft")) {
            if (Files.exists(path.resolve(name))) {
                makePrivate(aside);
                move(path.resolve(name), aside.resolve(name));
            }
        }
        if (Files.exists(aside)) {
            System.out.println("the replaced database is in " + aside);
        }
        return aside;
    }

    /**
     * Sets the database aside, and puts another one in its place. If this is interrupted, {@link
     * #finishReplacement} leaves one of the two in place.
     *
     * @param store a durable database on the same file system
     */
    public void replace(Path store, String time) throws IOException {
        move(store, path.resolve(INCOMING));
        install(time);
    }

    /** Completes an interrupted {@link #replace}, or undoes it if it had changed nothing yet. */
    public void finishReplacement(String time) throws IOException {
        if (Files.exists(path.resolve(BackupFile.STORE))) {
            FileTrees.delete(path.resolve(INCOMING));
        } else if (Files.exists(path.resolve(INCOMING))) {
            install(time);
        }
    }

    private void install(String time) throws IOException {
        var _ = setAside(time);
        move(path.resolve(INCOMING), path.resolve(BackupFile.STORE));
    }

    private static void move(Path from, Path to) throws IOException {
        Files.move(from, to, StandardCopyOption.ATOMIC_MOVE);
        FileTrees.sync(to.resolveSibling(""));
        FileTrees.sync(from.resolveSibling(""));
    }

    @Override
    public void close() throws IOException {
        lock.close();
    }
}
