package org.keelfs.it.transfer;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.keelfs.it.transfer.TransferHost.ROOT;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.client.api.Call;
import org.keelfs.client.api.FileSystem;
import org.keelfs.client.api.ForwardingFileSystem;
import org.keelfs.client.api.OpenFlags;
import org.keelfs.client.pack.SectorComparison.ChangedRange;
import org.keelfs.client.transfer.ImportOption;
import org.keelfs.client.transfer.TransferException;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.client.volume.VolumeFile;
import org.keelfs.it.cluster.Cluster;
import org.keelfs.it.cluster.ClusterDirectory;
import org.keelfs.it.cluster.Tags;
import org.keelfs.model.Caller;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.namespace.InodeEdit;

/**
 * Incremental streams with only the changed sectors of large files. An import into a whole volume
 * takes its bases from a snapshot, and one into a directory from the live files.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 300, unit = TimeUnit.SECONDS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag(Tags.EXTENDED)
final class PatchTest {
    private static final int MIB = 1 << 20;
    private static final int SECTOR = 4096;

    /** A stream with a few sectors. */
    private static final int SMALL_STREAM_BYTES = 32 << 10;

    @TempDir(factory = ClusterDirectory.class, cleanup = CleanupMode.ON_SUCCESS)
    static Path directory;

    private final Random random = new Random(1);
    private Cluster cluster;
    private TransferHost source;

    /** Has larger chunks than the source. */
    private TransferHost target;

    @BeforeAll
    void start() {
        cluster = Cluster.builder().nodes(3).start(directory.resolve("run"));
        cluster.environment().putAll(TransferTest.environment(cluster, directory));
        run(
                "k volume create source --chunk-size 1M & k volume create target --chunk-size 2M; wait $!");
        source = new TransferHost(cluster, "source");
        target = new TransferHost(cluster, "target");
    }

    @AfterAll
    void stop() {
        try (Cluster _ = cluster;
                TransferHost _ = source) {
            if (target != null) {
                target.close();
            }
        }
    }

    @BeforeEach
    void empty() {
        source.empty();
        target.empty();
    }

    private String run(String script) {
        return cluster.shell(TransferTest.FUNCTIONS + script, Duration.ofSeconds(240)).orThrow();
    }

    private void write(String path, long offset, int count) {
        var bytes = new byte[count];
        random.nextBytes(bytes);
        source.write(path, offset, bytes);
    }

    private void rename(String from, String to) {
        source.files.rename(ROOT, InodeId.ROOT, Name.of(from), InodeId.ROOT, Name.of(to), 0);
    }

    private void assertEqual(String snapshot, String copy) {
        assertEquals(source.describe(".snapshots/" + snapshot, true), target.describe(copy, true));
    }

    private void sendSmall(String snapshot, String since, String to) throws IOException {
        byte[] stream = source.export(snapshot, since);
        assertTrue(stream.length <= SMALL_STREAM_BYTES, snapshot + ": " + stream.length + " bytes");
        target.importStream(stream, to);
        assertEqual(snapshot, to);
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "part"})
    void onlyChangedSectorsAreSentAndStored(String to) throws IOException {
        write("dir/image", 0, 5 * MIB + 100);
        target.importStream(source.export("a", ""), to);
        var _ = target.snapshot("before");
        write("dir/image", MIB + 10, 10);
        rename("dir", "moved");
        InodeId image = source.find("moved/image").inode();
        var _ = source.files.link(ROOT, image, InodeId.ROOT, Name.of("link"));
        sendSmall("b", "a", to);
        var _ = target.snapshot("after");
        assertEquals(
                List.of(new ChangedRange(MIB, SECTOR, false)),
                target.stack
                        .chunkMaps()
                        .changedRanges(
                                ROOT,
                                target.find(".snapshots/before/" + to + "/dir/image").inode(),
                                target.find(".snapshots/after/" + to + "/link").inode(),
                                5 * MIB + 100,
                                10)
                        .orElseThrow());

        try (VolumeFile file = source.open(image)) {
            file.truncate(3 * MIB + 7);
            sendSmall("shrunk", "b", to);
            int punch = OpenFlags.FALLOC_PUNCH_HOLE | OpenFlags.FALLOC_KEEP_SIZE;
            source.files.fallocate(ROOT, image, file.handle(), punch, MIB / 2, 2 * MIB);
            write("link", 9 * MIB, 10);
            sendSmall("sparse", "shrunk", to);
        }
        try (VolumeFile copy = target.open(target.find(to + "/link").inode())) {
            assertEquals(
                    MIB / 2,
                    target.files.seek(ROOT, copy.inode(), copy.handle(), 0, OpenFlags.SEEK_HOLE));
        }

        source.pack(image, 0);
        sendSmall("packed", "sparse", to);
        write("link", 0, 10);
        source.files.setInodeFlags(ROOT, image, InodeEdit.IMMUTABLE);
        sendSmall("over", "packed", to);
        source.clearFlags();
        write("link", 10, 10);
        sendSmall("mutable", "over", to);
    }

    /** The chunk maps have several pages, which begin at different chunks. */
    @Test
    void aFileWithManyChunksIsCompared() throws IOException {
        for (int chunk = 0; chunk < 140; chunk++) {
            write("image", (chunk + 1L) * MIB, 10);
        }
        target.importStream(source.export("a", ""), "");
        write("image", 129L * MIB, 10);
        sendSmall("b", "a", "");
        List.of(0L, 64L, 140L).forEach(chunk -> write("image", chunk * MIB, 10));
        sendSmall("c", "b", "");
    }

    /** The first size is patched in memory, and the second while the stream is read. */
    @ParameterizedTest
    @ValueSource(ints = {SECTOR, MIB})
    void aDamagedPatchKeepsTheOldFile(int changed) throws IOException {
        write("image", 0, 2 * MIB);
        target.importStream(source.export("a", ""), "");
        source.write("image", "x".repeat(changed));
        byte[] stream = source.export("b", "a");
        int data = EntryPath.raw(stream).indexOf("x".repeat(SECTOR));
        // The two maps come before the data.
        for (int at : List.of(data - 1024, data - 510, data + 100)) {
            byte[] damaged = stream.clone();
            damaged[at] ^= 1;
            assertThrows(IOException.class, () -> target.importStream(damaged, ""));
            assertEquals(Set.of("", "/image"), target.walk("").keySet());
            assertArrayEquals(
                    source.read(source.find(".snapshots/a/image")),
                    target.read(target.find("image")));
        }
        target.importStream(stream, "");
        assertEqual("b", "");
    }

    @Test
    void aWriteDuringAnUnfinishedImportDoesNotReachTheResult() throws IOException {
        write("image", 0, 2 * MIB);
        target.importStream(source.export("a", ""), "");
        write("image", 0, MIB);
        byte[] stream = source.export("b", "a");
        assertThrows(IOException.class, () -> target.importStream(Arrays.copyOf(stream, MIB), ""));
        target.write("image", MIB + 1, new byte[100]);
        target.importStream(stream, "");
        assertEqual("b", "");
    }

    @Test
    void anotherFileIsNotPatched() throws IOException {
        write("image", 0, MIB);
        target.importStream(source.export("a", ""), "");
        write("image", 0, 10);
        rename("image", "renamed");
        byte[] stream = source.export("b", "a");
        target.write("image", MIB / 2, new byte[100]);
        String before = target.describe("", true);
        var refusal =
                assertThrows(
                        TransferException.class,
                        () -> target.importStream(stream, "", ImportOption.FORCE));
        assertEquals(
                "image is not the file that the stream has a patch for: export with --whole-files",
                refusal.getMessage());
        assertEquals(before, target.describe("", true));
        run("k export b --since a --whole-files --volume source >$LOCAL/whole.tar");
        byte[] whole = Files.readAllBytes(directory.resolve("whole.tar"));
        assertFalse(EntryPath.raw(whole).contains("keelfs base"));
        target.importStream(whole, "", ImportOption.FORCE);
        assertEqual("b", "");
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "part"})
    void aFileThatWasUnreadableIsNotPatched(String to) throws IOException {
        List.of("image", "other").forEach(name -> write(name, 0, 2 * MIB));
        target.importStream(source.export("a", ""), to);
        byte[] old = target.read(target.find(to + "/image"));
        write("image", 0, MIB);
        var _ = source.snapshot("b");
        var padded = new ByteArrayOutputStream();
        assertThrows(
                TransferException.class,
                () ->
                        source.exporter(unreadable(), "b")
                                .writeChangesTo(
                                        padded,
                                        "a",
                                        source.stack.snapshots(),
                                        source.stack.chunkMaps()));
        assertThrows(TransferException.class, () -> target.importStream(padded.toByteArray(), to));

        List.of("image", "other").forEach(name -> write(name, MIB, 10));
        List.of("image", "other").forEach(name -> rename(name, name + "2"));
        byte[] patches = source.export("c", "b");
        for (int run = 0; run < 2; run++) {
            assertThrows(TransferException.class, () -> target.importStream(patches, to));
            assertEquals(1, target.messages.size(), target.messages::toString);
            assertTrue(target.messages.getFirst().startsWith("image2: the export could not read"));
            assertArrayEquals(old, target.read(target.find(to + "/image2")));
        }
        write("image2", 0, 2 * MIB);
        target.importStream(source.export("d", "c"), to);
        assertEqual("d", to);
    }

    private FileSystem unreadable() {
        return new ForwardingFileSystem(source.files) {
            @Override
            public int read(
                    Call call,
                    InodeId inode,
                    long handle,
                    long offset,
                    ByteBuffer into,
                    boolean intoPageCache) {
                throw new FsException(Errno.EIO);
            }
        };
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "part"})
    void aChainOfInterruptedPatchesKeepsACopyEqual(String to) throws IOException {
        long seed = Long.getLong("keelfs.transfer.seed", 1);
        var chance = new Random(seed + to.length());
        var contents = new RandomContents(source, chance);
        boolean isRoot = to.isEmpty();
        Call caller = isRoot ? ROOT : new Call(new Caller(1000, 1000, new int[0]), 1, 022, true);
        int patched = 0;
        int rounds = Integer.getInteger("keelfs.transfer.rounds", 8);
        for (int round = 0; round < rounds; round++) {
            contents.change(12);
            contents.pack(source, "");
            byte[] stream = source.export("s" + round, round == 0 ? "" : "s" + (round - 1));
            patched += EntryPath.raw(stream).contains(".keelfs-patch") ? 1 : 0;
            if (chance.nextBoolean()) {
                target.importWithInterruptions(stream, caller, to, chance);
            } else {
                target.importer(target.files, caller, to)
                        .fromStream(new ByteArrayInputStream(stream), Set.of());
            }
            assertEquals(
                    source.describe(".snapshots/s" + round, isRoot),
                    target.describe(to, isRoot),
                    "seed %d, round %d".formatted(seed, round));
            contents.pack(target, to);
        }
        assertTrue(patched > rounds / 3, patched + " streams had patches");
    }
}
