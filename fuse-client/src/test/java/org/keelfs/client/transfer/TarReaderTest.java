package org.keelfs.client.transfer;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Objects;
import org.apache.commons.compress.archivers.tar.TarUtils;
import org.apache.commons.compress.compressors.CompressorStreamFactory;
import org.junit.jupiter.api.Assertions;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.base.Plural;
import org.keelfs.cli.output.TerminalLine;
import org.keelfs.model.FileType;

/** Archives of GNU tar, and the headers of older programs. */
class TarReaderTest {
    private static final int BLOCK = 512;
    private static final int CHECKSUM_AT = 148;

    @TempDir Path directory;
    private byte[] contents = {};

    @BeforeEach
    void makeSparseFile() throws IOException {
        Path path = Files.createDirectory(directory.resolve("d")).resolve("f");
        try (var file = new RandomAccessFile(path.toFile(), "rw")) {
            for (int i = 1; i < 7; i++) {
                file.seek(i * 20_000L);
                file.write(i);
            }
            file.setLength(200_000);
        }
        contents = Files.readAllBytes(path);
    }

    private byte[] tar(String options) throws IOException {
        return new ProcessBuilder("sh", "-c", "tar -c " + options + " d")
                .directory(directory.toFile())
                .start()
                .getInputStream()
                .readAllBytes();
    }

    /** The bytes of d/f. */
    private static byte[] read(byte[] archive) throws IOException {
        var reader =
                new TarReader(
                        new ByteArrayInputStream(archive),
                        new TransferReport(Assertions::fail, new TerminalLine()),
                        _ -> {});
        assertEquals(FileType.DIRECTORY, Objects.requireNonNull(reader.next()).entry().type());
        TreeSource.Sourced file = Objects.requireNonNull(reader.next());
        assertEquals("d/f", file.entry().path().toString());
        var bytes = new byte[(int) file.entry().size()];
        file.contents().copyTo((offset, part) -> part.get(bytes, (int) offset, part.remaining()));
        Assertions.assertNull(reader.next());
        return bytes;
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "-g state",
                "-g state -S",
                "-g state -H pax",
                "-H v7",
                "-H oldgnu -S",
                "-H pax --sparse-version=0.0",
                "-H pax --sparse-version=0.1",
                "-H pax --sparse-version=1.0"
            })
    void formatsOfGnuTarAreRead(String options) throws IOException {
        assertArrayEquals(contents, read(tar(options)));
    }

    /** The extended header of Solaris, blank ids, and the prefix of Go 1.7. */
    @ParameterizedTest
    @CsvSource({"pax, 156, X", "gnu, 108, '                '", "gnu, 345, some/prefix"})
    void oldHeadersAreRead(String format, int offset, String text) throws IOException {
        byte[] archive = tar("-H " + format);
        ByteBuffer.wrap(archive).put(offset, text.getBytes(StandardCharsets.US_ASCII));
        Arrays.fill(archive, CHECKSUM_AT, CHECKSUM_AT + 8, (byte) ' ');
        TarUtils.formatCheckSumOctalBytes(
                TarUtils.computeCheckSum(Arrays.copyOf(archive, BLOCK)), archive, CHECKSUM_AT, 8);
        assertArrayEquals(contents, read(archive));
    }

    @ParameterizedTest
    @ValueSource(strings = {"gz", "bzip2", "xz", "zstd"})
    void aCompressedStreamIsReadToItsEnd(String format) throws IOException {
        var bytes = new ByteArrayOutputStream();
        try (var out = new CompressorStreamFactory().createCompressorOutputStream(format, bytes)) {
            out.write(tar(""));
        }
        assertArrayEquals(contents, read(bytes.toByteArray()));
        assertThrows(
                IOException.class,
                () -> read(Arrays.copyOf(bytes.toByteArray(), bytes.size() - 2)));
    }

    @Test
    void zerosMayFollowGzip() throws IOException {
        byte[] archive = tar("-z");
        assertArrayEquals(contents, read(Arrays.copyOf(archive, archive.length + 3_000)));
    }

    /** AIX tar and Ant do not clear the rest of their last record. */
    @Test
    void garbageMayFollowTheEndMark() throws IOException {
        assertArrayEquals(contents, read(joined(tar("-b 1"), garbage(3_000))));
    }

    @ParameterizedTest
    @ValueSource(ints = {0, BLOCK, 200 * BLOCK})
    void aSecondArchiveIsRefused(int garbageBytes) throws IOException {
        byte[] both = joined(joined(tar(""), garbage(garbageBytes)), tar(""));
        assertThrows(IOException.class, () -> read(both));
    }

    private static byte[] garbage(int bytes) {
        return "x".repeat(bytes).getBytes(StandardCharsets.US_ASCII);
    }

    private static byte[] joined(byte[] first, byte[] second) {
        return ByteBuffer.allocate(first.length + second.length).put(first).put(second).array();
    }

    @Test
    void anErrorNamesEntryAndOffset() throws IOException {
        byte[] cut = Arrays.copyOf(tar("-H gnu"), 5_000);
        assertEquals(
                "the tar stream is truncated after " + Plural.of(5_000, "byte") + ", in d/f",
                assertThrows(IOException.class, () -> read(cut)).getMessage());
    }
}
