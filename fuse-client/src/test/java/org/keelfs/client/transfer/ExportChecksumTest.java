package org.keelfs.client.transfer;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.client.transfer.ExportHeader.OldName;
import org.keelfs.client.transfer.ExportHeader.PatchBase;
import org.keelfs.client.transfer.TreeSource.DataRange;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.model.FileType;
import org.keelfs.model.Name;

/** Damages an export in every place, and checks that the reader passes on nothing wrong. */
final class ExportChecksumTest {
    private static final int BLOCK = 512;
    private static final int LARGE = TarReader.SMALL_BYTES + 100;

    private final byte[] stream = export(true);
    private final List<String> intact = new ArrayList<>();

    ExportChecksumTest() throws IOException {
        assertEquals(true, read(stream, intact));
    }

    private static byte[] export(boolean isComplete) throws IOException {
        var bytes = new ByteArrayOutputStream();
        var tar = new TarWriter(bytes);
        var moved = new OldName(new EntryPath("old"), false, new EntryPath("new"));
        var removed = new OldName(new EntryPath("gone"), true, null);
        var base = new PatchBase(new EntryPath("patch"), new EntryPath("base"), 8_000, 3);
        tar.writeComments(ExportHeader.lines("b", "a", List.of(moved, removed), List.of(base)));
        write(tar, "", FileType.DIRECTORY, 0, 0);
        write(tar, "long-name".repeat(20), FileType.REGULAR, 10, 10);
        write(tar, "sparse", FileType.REGULAR, 9_000, 10);
        writePatch(tar);
        write(tar, "large", FileType.REGULAR, LARGE, LARGE);
        tar.finish(isComplete);
        return bytes.toByteArray();
    }

    private static void write(TarWriter tar, String path, FileType type, int size, int stored)
            throws IOException {
        var xattrs = new TreeMap<>(Map.of(Name.of("user.a"), EntryPath.bytes("value")));
        var stat = new TreeEntry.Stat(0755, 1, 2, 3, 4L, 0);
        tar.write(
                new TreeEntry(new EntryPath(path), type, stat, 0, size, "", null, xattrs),
                stored == 0 ? List.of() : List.of(new DataRange(0, stored)),
                out -> out.write(EntryPath.bytes("x".repeat(stored))));
    }

    private static void writePatch(TarWriter tar) throws IOException {
        var stat = new TreeEntry.Stat(0755, 1, 2, 3, 4L, 0);
        var holes = List.of(new DataRange(0, 4_096));
        var path = new EntryPath("patch");
        tar.write(
                new TreeEntry(
                        path, FileType.REGULAR, stat, 0, 9_000, "", null, new TreeMap<>(), holes),
                List.of(new DataRange(8_000, 3)),
                out -> out.write(EntryPath.bytes("new")));
    }

    /** Describes all that an import would use. Returns whether the stream was accepted. */
    private static boolean read(byte[] bytes, List<String> seen) {
        var header = new ExportHeader();
        try {
            var reader =
                    new TarReader(
                            new ByteArrayInputStream(bytes),
                            new TransferReport(seen::add, ProgressLine.HIDDEN),
                            header::onComment);
            while (reader.next() instanceof TreeSource.Sourced(TreeEntry entry, var contents)) {
                seen.add(header.snapshot() + header.since() + header.oldNames() + header.bases());
                seen.add(String.valueOf(entry.patchHoles()));
                seen.add(
                        List.of(entry.path(), entry.type(), entry.stat(), entry.size()).toString());
                entry.xattrs().forEach((name, value) -> seen.add(name + EntryPath.raw(value)));
                var data = new StringBuilder();
                contents.copyTo(
                        (offset, part) -> {
                            var copy = new byte[part.remaining()];
                            part.get(copy);
                            data.append(offset).append(EntryPath.raw(copy));
                        });
                seen.add(data.toString());
            }
            return true;
        } catch (IOException | TransferException _) {
            return false;
        }
    }

    private void assertRefused(byte[] damaged, String how) {
        var seen = new ArrayList<String>();
        assertFalse(read(damaged, seen), how);
        assertEquals(intact.subList(0, seen.size()), seen, how);
    }

    /** Every nth offset, except in the middle of the large file and of the zeros at the end. */
    private int[] offsets(int step) {
        int data = EntryPath.raw(stream).indexOf("x".repeat(BLOCK));
        int end = EntryPath.raw(stream).lastIndexOf("ustar") / BLOCK * BLOCK + BLOCK;
        return IntStream.concat(
                        IntStream.range(0, data + BLOCK),
                        IntStream.rangeClosed(data + LARGE - BLOCK, end))
                .filter(at -> at % step == 0)
                .toArray();
    }

    @Test
    void noByteCanChange() {
        for (int at : offsets(1)) {
            // Most bytes are the zeros of unused fields.
            if (stream[at] != 0 || at % 61 == 0) {
                byte[] damaged = stream.clone();
                damaged[at] ^= 1;
                assertRefused(damaged, "byte " + at);
            }
        }
    }

    @Test
    void onlyZerosMayFollowTheEnd() {
        byte[] longer = Arrays.copyOf(stream, stream.length + 1);
        longer[stream.length] = 1;
        assertRefused(longer, "");
    }

    @Test
    void noBlocksCanBeDropped() {
        int[] offsets = offsets(BLOCK);
        for (int from : offsets) {
            for (int to : Arrays.stream(offsets).filter(at -> at > from).toArray()) {
                // Without its first header, a stream is no export until the next checksum is read.
                if (from > 0) {
                    var rest = ByteBuffer.allocate(stream.length - (to - from));
                    rest.put(stream, 0, from).put(stream, to, stream.length - to);
                    assertRefused(rest.array(), from + " to " + to);
                }
            }
        }
    }

    @Test
    void checksumsCannotBeHidden() {
        assertRefused(EntryPath.bytes(EntryPath.raw(stream).replace("=crc32", "=other")), "");
    }

    @Test
    void gnuTarExtractsNoPatch(@TempDir Path directory) throws Exception {
        Path file = Files.write(directory.resolve("export.tar"), stream);
        Process tar =
                new ProcessBuilder("tar", "-C", directory.toString(), "-xf", file.toString())
                        .redirectErrorStream(true)
                        .start();
        String output = EntryPath.raw(tar.getInputStream().readAllBytes());
        assertEquals(2, tar.waitFor(), output);
        assertFalse(Files.exists(directory.resolve("patch")));
        assertFalse(Files.exists(directory.resolve("patch.keelfs-patch")));
        assertEquals(LARGE, Files.size(directory.resolve("large")));
    }

    @Test
    void gnuTarFailsOnlyOnAnIncompleteExport(@TempDir Path directory) throws Exception {
        for (boolean isComplete : List.of(true, false)) {
            Path file = Files.write(directory.resolve("export.tar"), export(isComplete));
            assertEquals(true, read(Files.readAllBytes(file), new ArrayList<>()));
            Process tar =
                    new ProcessBuilder("tar", "-tf", file.toString())
                            .redirectErrorStream(true)
                            .start();
            String output = EntryPath.raw(tar.getInputStream().readAllBytes());
            assertEquals(isComplete ? 0 : 2, tar.waitFor(), output);
        }
    }
}
