package org.keelfs.backup;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Random;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import java.util.zip.ZipOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.crypto.BackupKey;
import org.keelfs.crypto.GeneratedPassword;

final class BackupFileTest {
    private static final int SEGMENT = 512 << 10;
    private final BackupKey key =
            new BackupKey(GeneratedPassword.random().getBytes(StandardCharsets.US_ASCII));
    @TempDir Path directory;

    private void assertRefused(String forged) throws IOException {
        Path file =
                Files.writeString(directory.resolve("forged"), forged, StandardCharsets.ISO_8859_1);
        assertThrows(IOException.class, () -> BackupFile.authenticate(file, key));
    }

    @Test
    void onlyAllSegmentsInTheirOrderAreAuthentic() throws IOException {
        var bytes = new byte[4 * SEGMENT];
        new Random(1).nextBytes(bytes);
        Path source = Files.createDirectory(directory.resolve("source"));
        Files.write(source.resolve("rows"), bytes);
        Path file = directory.resolve("backup");
        try (var out = Files.newOutputStream(file)) {
            BackupFile.pack(source, key, out, _ -> {});
        }
        BackupFile.verify(file);
        BackupFile.authenticate(file, key);
        BackupFile.unpack(file, key, directory);
        assertArrayEquals(bytes, Files.readAllBytes(directory.resolve("rows")));

        String good = Files.readString(file, StandardCharsets.ISO_8859_1);
        int second = good.indexOf('\n') + 1 + SEGMENT;
        int third = second + SEGMENT;
        assertRefused(good.substring(0, third) + good.substring(good.lastIndexOf("\nKeelfs")));
        assertRefused(
                good.substring(0, second)
                        + good.substring(third, third + SEGMENT)
                        + good.substring(second, third)
                        + good.substring(third + SEGMENT));
    }

    @Test
    void aBackupOfALaterFormatIsRefused() throws IOException {
        Path file = directory.resolve("backup");
        try (var out = Files.newOutputStream(file)) {
            BackupFile.pack(Files.createDirectory(directory.resolve("source")), null, out, _ -> {});
        }
        BackupFile.requireKnownFormat(file, null);
        try (var zip = new ZipInputStream(Files.newInputStream(file))) {
            assertEquals("format", zip.getNextEntry().getName());
            assertEquals('1', zip.read());
        }

        try (var zip = new ZipOutputStream(Files.newOutputStream(file))) {
            zip.putNextEntry(new ZipEntry("format"));
            zip.write('2');
        }
        String line =
                assertThrows(IOException.class, () -> BackupFile.requireKnownFormat(file, null))
                        .getMessage();
        assertTrue(
                line.contains("has the backup format 2, and this program reads only up to 1"),
                line);
    }
}
