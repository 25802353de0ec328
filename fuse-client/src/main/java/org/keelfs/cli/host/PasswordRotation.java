package org.keelfs.cli.host;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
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

/**
 * Replaces the password in a file. The new password waits in FILE.next until the server has it, and
 * the old one stays in FILE.until-TIME. No password is ever overwritten. Used by one thread, and by
 * one process at a time.
 */
public final class PasswordRotation implements AutoCloseable {
    /** The minimum of NIST SP 800-63B for a password that a person chooses. */
    private static final int BYTES_MIN = 8;

    /** An invitation carries the password encrypted, in 4 KiB. */
    private static final int BYTES_MAX = 4_000;

    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("yyyyMMdd'T'HHmmss.SSS'Z'", Locale.ROOT)
                    .withZone(ZoneOffset.UTC);

    private static final String ARCHIVE = ".until-";

    private final Path file;
    private final FileChannel lock;

    /**
     * @param given exists; a symbolic link stays, and its target is replaced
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

    /** The file of the new password. An interrupted run may have left it. */
    public Path next() {
        return beside(".next");
    }

    /**
     * Puts the new password in the place of the old one. Returns the file that keeps the old one.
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
     * Makes a file hold this password. Returns the file that keeps its earlier password, or null if
     * it had none or the same one.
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
                // The server may have got this password from a command that was interrupted.
                Files.move(rotation.next(), rotation.unusedArchive());
            }
            AtomicFile.write(rotation.next(), password, "rw-------");
            return rotation.finish();
        }
    }

    /** Whether a file has this password, apart from the end of its line. */
    static boolean holds(Path file, byte[] password) throws IOException {
        return new String(Files.readAllBytes(file), StandardCharsets.UTF_8)
                .strip()
                .equals(new String(password, StandardCharsets.UTF_8).strip());
    }

    /** The files with the passwords that a file had before. */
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
     * Makes a file with a generated password, and returns the password. If another process was
     * faster, its password counts.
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
            // A rename would have replaced that password.
        } finally {
            Files.delete(draft);
        }
        return readDurably(file);
    }

    /** Reads a new password, and syncs its file. Refuses a password that a mount could not read. */
    public static byte[] readDurably(Path file) throws IOException {
        byte[] password = PasswordFile.read(file);
        String text = new String(password, StandardCharsets.UTF_8);
        if (password.length < BYTES_MIN
                || password.length > BYTES_MAX
                || text.lines().count() > 1
                || !Arrays.equals(password, text.getBytes(StandardCharsets.UTF_8))) {
            throw new CliException(
                    ExitCode.USAGE,
                    "%s must have one line of UTF-8, with %d to %d bytes"
                            .formatted(file, BYTES_MIN, BYTES_MAX));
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
