package org.keelfs.backup;

import java.io.BufferedInputStream;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.function.LongConsumer;
import java.util.regex.Pattern;
import java.util.zip.Deflater;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import java.util.zip.ZipOutputStream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.FileTrees;
import org.keelfs.crypto.BackupKey;

/**
 * Reads and writes metadata backup files. A backup consists of a line with the id of its {@link
 * BackupKey}, an encrypted ZIP archive of a directory, and a line with the SHA-256 of both. An
 * unencrypted backup has no first line, and unzip(1) can read it. The constants name the files in
 * the archive. Stateless.
 */
public final class BackupFile {
    /** The directory with the database. */
    public static final String STORE = "store";

    /** The certificate of the cluster's CA. */
    public static final String AUTHORITY = "ca.crt";

    /** The private key of the CA. It is missing if certificates are issued manually. */
    public static final String AUTHORITY_KEY = "ca.key";

    /** The configuration of the server that made the backup, without its paths. */
    public static final String SETTINGS = "settings.yaml";

    /** The metadata servers at the time of the backup, as a MemberList. */
    public static final String MEMBERS = "members";

    /**
     * The format of the archive, as text in its first entry. An archive without that entry has
     * format 1. The lines around the archive and its encryption are the same in all formats.
     */
    private static final int FORMAT = 1;

    private static final String FORMAT_ENTRY = "format";

    /**
     * The permitted entry names. None of them can escape the directory into which the archive is
     * unpacked.
     */
    private static final Pattern NAME = Pattern.compile("(store/)?[A-Za-z0-9][A-Za-z0-9._-]*");

    private static final String CHECKSUM = "\nKeelfs metadata backup, SHA-256 ";
    private static final int LAST_LINE_BYTES = CHECKSUM.length() + 64 + 1;
    private static final int BUFFER_BYTES = 64 << 10;
    private static final String ENCRYPTED = "Keelfs encrypted metadata backup, key ";
    private static final int FIRST_LINE_BYTES = ENCRYPTED.length() + 8 + 1;

    private BackupFile() {}

    /**
     * Writes a directory to the stream as a backup. The stream stays open.
     *
     * @param onRead receives the number of bytes that have been read from the directory so far
     */
    public static void pack(
            Path directory, @Nullable BackupKey key, OutputStream out, LongConsumer onRead)
            throws IOException {
        var summed =
                new DigestOutputStream(out, sha256()) {
                    @Override
                    public void close() {} // The checksum follows.
                };
        if (key != null) {
            summed.write((ENCRYPTED + key.id() + "\n").getBytes(StandardCharsets.US_ASCII));
        }
        try (var zip = new ZipOutputStream(key == null ? summed : key.encrypting(summed))) {
            // The database has compressed its files already, with LZ4.
            zip.setLevel(Deflater.BEST_SPEED);
            zip.putNextEntry(new ZipEntry(FORMAT_ENTRY));
            zip.write((FORMAT + "\n").getBytes(StandardCharsets.US_ASCII));
            var buffer = new byte[BUFFER_BYTES];
            long readBytes = 0;
            for (Path file : FileTrees.list(directory)) {
                if (Files.isDirectory(file)) {
                    continue;
                }
                zip.putNextEntry(new ZipEntry(directory.relativize(file).toString()));
                try (InputStream in = Files.newInputStream(file)) {
                    for (int count = in.read(buffer); count >= 0; count = in.read(buffer)) {
                        readBytes += count;
                        onRead.accept(readBytes);
                        zip.write(buffer, 0, count);
                    }
                }
            }
        }
        out.write(lastLine(summed.getMessageDigest()));
    }

    /**
     * Reads a whole backup and compares its checksum.
     *
     * @throws IOException with one line that says what is wrong with the file
     */
    public static void verify(Path file) throws IOException {
        MessageDigest digest = sha256();
        byte[] last;
        try (InputStream in = Files.newInputStream(file)) {
            for (long left = Files.size(file) - LAST_LINE_BYTES; left > 0; left -= BUFFER_BYTES) {
                digest.update(in.readNBytes((int) Math.min(left, BUFFER_BYTES)));
            }
            last = in.readNBytes(LAST_LINE_BYTES);
        }
        if (!new String(last, StandardCharsets.ISO_8859_1).startsWith(CHECKSUM)) {
            throw new IOException(file + " is not a backup of Keelfs, or its end is missing");
        }
        if (!Arrays.equals(last, lastLine(digest))) {
            throw new IOException(file + " is damaged: its checksum is wrong");
        }
    }

    /**
     * Returns the {@link BackupKey#id} in a backup's first line, or null if the backup is not
     * encrypted.
     */
    public static @Nullable String keyId(Path file) throws IOException {
        try (InputStream in = Files.newInputStream(file)) {
            String line = new String(in.readNBytes(FIRST_LINE_BYTES), StandardCharsets.ISO_8859_1);
            return line.matches(ENCRYPTED + "[0-9a-f]{8}\n")
                    ? line.substring(ENCRYPTED.length()).strip()
                    : null;
        }
    }

    /**
     * Decrypts a whole backup and discards the output. Throws unless all of it was written by a
     * holder of this key.
     */
    public static void authenticate(Path file, BackupKey key) throws IOException {
        try (InputStream in = archive(file, key)) {
            in.transferTo(OutputStream.nullOutputStream());
        } catch (IOException e) {
            throw new IOException(file + " was changed after it was encrypted", e);
        }
    }

    /**
     * Refuses a verified backup that a newer release has written.
     *
     * @param key null if the backup is not encrypted
     */
    public static void requireKnownFormat(Path file, @Nullable BackupKey key) throws IOException {
        try (var zip = new ZipInputStream(archive(file, key))) {
            if (zip.getNextEntry() instanceof ZipEntry first
                    && first.getName().equals(FORMAT_ENTRY)) {
                int format =
                        Integer.parseInt(
                                new String(zip.readNBytes(9), StandardCharsets.US_ASCII).strip());
                if (format > FORMAT) {
                    throw new IOException(
                            "%s has the backup format %d, and this program reads only up to %d: use the release of Keelfs that wrote it"
                                    .formatted(file, format, FORMAT));
                }
            }
        }
    }

    /**
     * Unpacks a verified backup into an empty directory. The files are not synced.
     *
     * @param key null if the backup is not encrypted
     */
    public static void unpack(Path file, @Nullable BackupKey key, Path directory)
            throws IOException {
        Files.createDirectory(directory.resolve(STORE));
        try (var zip = new ZipInputStream(archive(file, key))) {
            for (ZipEntry entry = zip.getNextEntry(); entry != null; entry = zip.getNextEntry()) {
                if (!NAME.matcher(entry.getName()).matches()) {
                    throw new IOException(file + " has a foreign file: " + entry.getName());
                }
                if (!entry.getName().equals(FORMAT_ENTRY)) {
                    Files.copy(zip, directory.resolve(entry.getName()));
                }
            }
        }
    }

    private static InputStream archive(Path file, @Nullable BackupKey key) throws IOException {
        long length = Files.size(file) - FIRST_LINE_BYTES - LAST_LINE_BYTES;
        InputStream in = new BufferedInputStream(Files.newInputStream(file), BUFFER_BYTES);
        if (key == null) {
            return in;
        }
        try {
            in.skipNBytes(FIRST_LINE_BYTES);
            return key.decrypting(new Limited(in, length));
        } catch (IOException e) {
            in.close();
            throw e;
        }
    }

    /** A stream that ends before the checksum line. */
    private static final class Limited extends FilterInputStream {
        private long left;

        Limited(InputStream in, long length) {
            super(in);
            left = length;
        }

        @Override
        public int read() throws IOException {
            return left-- <= 0 ? -1 : in.read();
        }

        @Override
        public int read(byte[] bytes, int from, int count) throws IOException {
            int read = left <= 0 ? -1 : in.read(bytes, from, (int) Math.min(count, left));
            left -= Math.max(0, read);
            return read;
        }
    }

    private static byte[] lastLine(MessageDigest digest) {
        return (CHECKSUM + HexFormat.of().formatHex(digest.digest()) + "\n")
                .getBytes(StandardCharsets.US_ASCII);
    }

    private static MessageDigest sha256() {
        try {
            return MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK has SHA-256", e);
        }
    }
}
