package org.keelfs.cli.host;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFileAttributeView;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.AtomicFile;
import org.keelfs.cli.output.CliException;
import org.keelfs.cli.output.ExitCode;
import org.keelfs.config.SecretFile;
import org.keelfs.config.SecretText;

/**
 * Replaces the password in a file in such a way that an interrupted command cannot lose a password.
 * The new password is kept in FILE.next until the server has accepted it, and the old one is
 * archived as FILE.until-TIME, so no password is ever overwritten. Used by one thread, and by one
 * process at a time.
 */
public final class PasswordRotation implements AutoCloseable {
    /** The minimum length that NIST SP 800-63B sets for a user-chosen password. */
    private static final int BYTES_MIN = 8;

    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("yyyyMMdd'T'HHmmss.SSS'Z'", Locale.ROOT)
                    .withZone(ZoneOffset.UTC);

    private static final String ARCHIVE = ".until-";

    private final Path file;
    private final FileChannel lock;

    /**
     * @param given the password file, which must exist. If it is a symbolic link, the link is kept
     *     and its target is replaced
     */
    public PasswordRotation(Path given) throws IOException {
        file = given.toRealPath();
        lock =
                FileChannel.open(
                        beside(".lock"),
                        StandardOpenOption.CREATE,
                        StandardOpenOption.WRITE,
                        LinkOption.NOFOLLOW_LINKS);
        if (lock.tryLock() == null) {
            lock.close();
            throw new CliException(ExitCode.IN_USE, "another command is changing " + file);
        }
    }

    private Path beside(String suffix) {
        return file.resolveSibling(file.getFileName() + suffix);
    }

    /** The file that holds the new password. It may be left over from an interrupted run. */
    public Path next() {
        return beside(".next");
    }

    /**
     * Replaces the old password with the new one. Returns the file in which the old one is
     * archived.
     */
    public Path finish() throws IOException {
        Path kept = Files.createLink(unusedArchive(), file);
        Files.getFileAttributeView(next(), PosixFileAttributeView.class, LinkOption.NOFOLLOW_LINKS)
                .setOwner(Files.getOwner(file));
        Files.move(next(), file, StandardCopyOption.ATOMIC_MOVE);
        AtomicFile.fsync(file.resolveSibling(""));
        return kept;
    }

    /**
     * Stores a password in a file. Returns the file in which the previous password is archived, or
     * null if there was none or it was the same.
     */
    @CanIgnoreReturnValue
    public static @Nullable Path install(Path file, byte[] password) throws IOException {
        if (!Files.exists(file)) {
            AtomicFile.write(file, password, "rw-------");
            return null;
        }
        if (holds(file, password)) {
            return null;
        }
        try (var rotation = new PasswordRotation(file)) {
            if (Files.exists(rotation.next())) {
                // Archive this password too, because an interrupted command may have sent it to
                // the server.
                Files.move(rotation.next(), rotation.unusedArchive());
            }
            AtomicFile.write(rotation.next(), password, "rw-------");
            return rotation.finish();
        }
    }

    /** Returns whether a file contains this password. */
    static boolean holds(Path file, byte[] password) throws IOException {
        return SecretText.read(file).readings().stream()
                .anyMatch(each -> Arrays.equals(each, password));
    }

    /** Returns the archived earlier passwords of a password file, as a list of files. */
    public static List<Path> earlier(Path given) throws IOException {
        Path file = given.toRealPath();
        String prefix = file.getFileName() + ARCHIVE;
        try (Stream<Path> siblings = Files.list(file.resolveSibling(""))) {
            return siblings.filter(each -> String.valueOf(each.getFileName()).startsWith(prefix))
                    .toList();
        }
    }

    private Path unusedArchive() {
        Instant time = Instant.now();
        while (Files.exists(beside(ARCHIVE + TIME.format(time)))) {
            time = time.plusMillis(1);
        }
        return beside(ARCHIVE + TIME.format(time));
    }

    /**
     * Creates a file with a generated password, and returns the password. If another process
     * creates the file first, that process's password is returned.
     */
    public static byte[] generate(Path file) throws IOException {
        Path directory = file.resolveSibling("");
        if (!Files.isDirectory(directory) || !Files.isWritable(directory)) {
            throw new CliException(
                    ExitCode.USAGE,
                    "cannot make " + file + ": its directory is missing or not writable");
        }
        Path draft = file.resolveSibling(".keelfs-password-" + ProcessHandle.current().pid());
        Files.deleteIfExists(draft);
        PasswordFile.generateIfMissing(draft);
        try {
            Files.createLink(file, draft);
        } catch (FileAlreadyExistsException _) {
            // Keep the other process's password, which a rename would have overwritten.
        } finally {
            Files.delete(draft);
        }
        return readDurably(file);
    }

    /** Reads a new password, and syncs its file. */
    public static byte[] readDurably(Path file) throws IOException {
        byte[] password = SecretFile.read(file).newPassword();
        if (password.length < BYTES_MIN) {
            throw new CliException(
                    ExitCode.USAGE,
                    "%s: a password has at least %d bytes".formatted(file, BYTES_MIN));
        }
        if (Files.isRegularFile(file)) {
            AtomicFile.fsync(file);
            AtomicFile.fsync(file.toRealPath().resolveSibling(""));
        }
        return password;
    }

    @Override
    public void close() throws IOException {
        lock.close();
    }
}
