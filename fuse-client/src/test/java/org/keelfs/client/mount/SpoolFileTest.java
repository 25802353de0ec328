package org.keelfs.client.mount;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.FileTrees;
import org.keelfs.base.FsException;
import org.keelfs.crypto.MasterKey;
import org.keelfs.crypto.VolumeKeys;
import org.keelfs.wire.proto.RestartProto.SpoolPart;

final class SpoolFileTest {
    private static final List<SpoolPart> PARTS = List.of(part("secret one"), part("secret two"));

    private final VolumeKeys keys = VolumeKeys.of(MasterKey.random());
    @TempDir Path stateDir;
    private SpoolFile file;
    private byte[] bytes;

    private static SpoolPart part(String text) {
        return SpoolPart.newBuilder().setRecord(ByteString.copyFromUtf8(text)).build();
    }

    @BeforeEach
    void write() throws IOException {
        Path path =
                SpoolFile.write(
                        stateDir,
                        keys.spoolKey(),
                        sink -> {
                            for (SpoolPart part : PARTS) {
                                sink.accept(part);
                            }
                        });
        file = new SpoolFile(path, keys);
        bytes = Files.readAllBytes(path);
    }

    private static void assertRefused(SpoolFile file, byte[] content) throws IOException {
        Files.write(file.path(), content);
        try {
            assertFalse(file.read(part -> assertTrue(PARTS.contains(part))));
        } catch (IOException e) {
            assertTrue(String.valueOf(e.getMessage()).contains("damaged"), e::toString);
        }
        assertArrayEquals(content, Files.readAllBytes(file.path()));
    }

    @Test
    void theNextMountReadsThePartsInTheirOrder() throws IOException {
        assertEquals(List.of(file), SpoolFile.all(stateDir, keys));
        List<SpoolPart> parts = new ArrayList<>();
        assertTrue(file.read(parts::add));
        assertEquals(PARTS, parts);
        file.delete();
        assertEquals(List.of(), SpoolFile.all(stateDir, keys));
    }

    @Test
    void theFileOfAKilledWriterIsDeleted() throws IOException {
        Path left = Files.write(file.path().resolveSibling("1.spool.new"), bytes);
        assertEquals(List.of(file), SpoolFile.all(stateDir, keys));
        assertFalse(Files.exists(left));
    }

    @Test
    void itHasNoPlainText() {
        assertFalse(new String(bytes, ISO_8859_1).contains("secret"));
    }

    @Test
    void itsKeyIsNotThatOfStoredValues() {
        byte[] spooled = VolumeKeys.encryptSpool(keys.spoolKey(), bytes, new byte[0]);
        assertArrayEquals(bytes, keys.decryptSpool(spooled, new byte[0]));
        assertThrows(FsException.class, () -> keys.decrypt(spooled, new byte[0]));
    }

    @Test
    void onlyItsOwnerCanOpenIt() throws IOException {
        assertEquals(
                "rw-------",
                PosixFilePermissions.toString(Files.getPosixFilePermissions(file.path())));
    }

    @Test
    void aFailedWriteLeavesNothing() throws IOException {
        List<Path> before = FileTrees.list(stateDir);
        assertThrows(
                IOException.class,
                () ->
                        SpoolFile.write(
                                stateDir,
                                keys.spoolKey(),
                                sink -> {
                                    sink.accept(PARTS.getFirst());
                                    throw new IOException("no space");
                                }));
        assertEquals(before, FileTrees.list(stateDir));
    }

    @Test
    void aFileThatIsTruncatedAnywhereIsRefused() throws IOException {
        for (int length = 0; length < bytes.length; length++) {
            assertRefused(file, Arrays.copyOf(bytes, length));
        }
    }

    @Test
    void aFileThatIsDamagedAnywhereIsRefused() throws IOException {
        for (int at = 0; at < bytes.length; at++) {
            byte[] damaged = bytes.clone();
            damaged[at] = (byte) ~damaged[at];
            assertRefused(file, damaged);
        }
    }

    @Test
    void theIntactPartsOfADamagedFileAreRead() throws IOException {
        bytes[20] ^= 1;
        Files.write(file.path(), bytes);
        List<SpoolPart> parts = new ArrayList<>();
        assertFalse(file.read(parts::add));
        assertEquals(List.of(PARTS.getLast()), parts);
    }

    @Test
    void aFileThatLacksAPartIsRefused() throws IOException {
        int second = Integer.BYTES + ByteBuffer.wrap(bytes).getInt();
        assertRefused(file, Arrays.copyOfRange(bytes, second, bytes.length));
    }

    @Test
    void aFileOfAnotherVolumeOrUnderAnotherNameIsRefused() throws IOException {
        assertRefused(new SpoolFile(file.path(), VolumeKeys.of(MasterKey.random())), bytes);
        assertRefused(new SpoolFile(file.path().resolveSibling("copy.spool"), keys), bytes);
    }
}
