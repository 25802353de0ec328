package org.keelfs.backup;

import java.io.BufferedInputStream;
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
import org.keelfs.base.FileTrees;

/**
 * The file of a backup: a ZIP archive of a directory, then one line with the SHA-256 of the
 * archive. unzip(1) reads it too. The constants name the files in the archive. Stateless.
 */
public final class BackupFile {
    /** The directory with the database. */
    public static final String STORE = "store";

    /** The certificate of the cluster's authority. */
    public static final String AUTHORITY = "ca.crt";

    /** The key of the authority. It is missing if certificates are issued by hand. */
    public static final String AUTHORITY_KEY = "ca.key";

    /** The configuration of the server that made the backup, without its paths. */
    public static final String SETTINGS = "settings.yaml";

    /** The metadata servers at the time of the backup, as a MemberList. */
    public static final String MEMBERS = "members";

    /** No name leaves the directory into which the archive is unpacked. */
    private static final Pattern NAME = Pattern.compile("(store/)?[A-Za-z0-9][A-Za-z0-9._-]*");

    private static final String CHECKSUM = "\nKeelfs metadata backup, SHA-256 ";
    private static final int LAST_LINE_BYTES = CHECKSUM.length() + 64 + 1;
    private static final int BUFFER_BYTES = 64 << 10;

    private BackupFile() {}

    /**
     * Packs a directory. The stream stays open.
     *
     * @param onRead gets the number of bytes that have been read from the directory so far
     */
    public static void pack(Path directory, OutputStream out, LongConsumer onRead)
            throws IOException {
        var summed =
                new DigestOutputStream(out, sha256()) {
                    @Override
                    public void close() {} // The checksum follows.
                };
        try (var zip = new ZipOutputStream(summed)) {
            // The database has compressed its files already, with LZ4.
            zip.setLevel(Deflater.BEST_SPEED);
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

    /** Unpacks a verified backup into an empty directory. The files are not synced. */
    public static void unpack(Path file, Path directory) throws IOException {
        Files.createDirectory(directory.resolve(STORE));
        try (var zip = new ZipInputStream(buffered(file))) {
            for (ZipEntry entry = zip.getNextEntry(); entry != null; entry = zip.getNextEntry()) {
                if (!NAME.matcher(entry.getName()).matches()) {
                    throw new IOException(file + " has a foreign file: " + entry.getName());
                }
                Files.copy(zip, directory.resolve(entry.getName()));
            }
        }
    }

    private static InputStream buffered(Path file) throws IOException {
        return new BufferedInputStream(Files.newInputStream(file), BUFFER_BYTES);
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
