package org.keelfs.node.store;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.buffer.BufferPool;
import org.keelfs.model.ChunkId;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.node.heal.Scrubber;
import org.keelfs.node.index.RecordsOnly;
import org.keelfs.register.Digest;
import org.keelfs.register.ReplicaRecord;
import org.keelfs.register.ReplicaRegister;
import org.keelfs.register.ReplicaState;
import org.keelfs.register.ValueRun;

/** The space of chunks that share sectors. */
@Timeout(120)
class FamilySpaceTest {
    private static final int GENERATIONS = 30;
    private static final SectorRun WHOLE = new SectorRun(0, FamilyStore.SECTORS);

    @TempDir Path directory;
    private final List<FamilyStore.ChunkImage> history = new ArrayList<>();

    private FamilyStore open(StoreFiles files) throws IOException {
        return new FamilyStore(
                files, directory.resolve("index"), FamilyStore.BY_HAND, history, index -> index);
    }

    /** Each generation is a copy of the one before, with one new sector. */
    private static void makeChain(FamilyStore node) {
        node.write(1, WHOLE, 1, false);
        for (int chunk = 2; chunk <= GENERATIONS; chunk++) {
            node.share(chunk - 1, chunk);
            node.write(chunk, new SectorRun(chunk % 20, 1), chunk, false);
        }
    }

    /** Compacts until nothing is left to do. */
    private static void settle(FamilyStore node) throws Exception {
        for (int round = 0; round < 12; round++) {
            node.store.commit().beginSegment();
            node.sync();
            node.store.maintainOnce();
        }
    }

    @Test
    void aSegmentWithManySharersGivesItsDeadSectorsBack() throws Exception {
        try (var node = open(new MemoryFiles())) {
            node.write(1, WHOLE, 1, false);
            node.write(1, new SectorRun(4, 28), 2, true);
            for (int chunk = 2; chunk <= GENERATIONS; chunk++) {
                node.share(chunk - 1, chunk);
            }
            node.drop(1, false);
            settle(node);
            assertEquals(4, node.check());
            assertTrue(node.store.log().writtenBytes() < 8 * Payload.STORED_SECTOR_BYTES);
            assertTrue(node.store.liveBytes() < 5 * Payload.STORED_SECTOR_BYTES);
        }
    }

    @Test
    void aChainThatComesFromOtherNodesIsSharedAgainAlsoAfterARestart() throws Exception {
        var files = new MemoryFiles();
        int sectors;
        try (var node = open(files)) {
            makeChain(node);
            sectors = node.check();
            assertEquals(FamilyStore.SECTORS + GENERATIONS - 1, sectors);
            var images = new ArrayList<>(node.chunks.values());
            Collections.shuffle(images, new Random(1));
            images.forEach(image -> node.drop(image.chunk(), true));
            for (var image : images) {
                node.fill(image.chunk(), image.family(), image.sectors());
                if (images.indexOf(image) == 9) {
                    node.store.maintainOnce();
                }
            }
            assertTrue(node.check() > 20 * FamilyStore.SECTORS);
        }
        try (var node = open(files)) {
            settle(node);
            assertEquals(sectors, node.check());
            assertTrue(
                    node.store.log().writtenBytes() < 2L * sectors * Payload.STORED_SECTOR_BYTES);
        }
    }

    @Test
    void theScrubberMarksARottenSectorInAllSharersAndTheirRepairsAreMerged() throws Exception {
        var files = new MemoryFiles();
        long location;
        try (var node = open(files)) {
            makeChain(node);
            location =
                    RunWords.location(node.index.families().runs(1, 1), 0)
                            + 25L * Payload.STORED_SECTOR_BYTES;
        }
        String name = Segment.name(LogPosition.segment(location));
        byte[] bytes = files.bytes(name);
        bytes[LogPosition.offset(location) + 100] ^= 1;
        files.put(name, bytes);
        try (var node = open(files);
                var pool = new BufferPool("test", 4 << 20);
                var scrubber =
                        new Scrubber(
                                node.store,
                                node.index,
                                pool,
                                0,
                                directory.resolve("scrub"),
                                (_, _) -> {})) {
            assertEquals(GENERATIONS, scrubber.scrubAll());
            for (var image : node.chunks.values()) {
                var value = image.sectors().get(25);
                var chunk = new ChunkId(image.chunk());
                var good =
                        new ValueRun(
                                new SectorRun(25, 1),
                                value.timestamp(),
                                TestSectors.of(1, value.seed()));
                synchronized (node.index.lock(chunk)) {
                    assertEquals(
                            1,
                            new ReplicaRegister<Integer>(node.index)
                                    .onRepair(chunk, List.of(good), new RecordsOnly(node.index)));
                }
            }
            settle(node);
            assertEquals(FamilyStore.SECTORS + GENERATIONS - 1, node.check());
        }
    }

    @Test
    void theCopyOfAFullChunkThatWasWrittenAtRandomTakesLessThanOneMib() throws Exception {
        var options = new StoreOptions(16 << 20, 32 << 20, 0, 0, 1 << 20, 3_600_000);
        var files = new DiskFiles(directory, new HolePuncher());
        var order = new ArrayList<>(IntStream.range(0, 16_384).boxed().toList());
        Collections.shuffle(order, new Random(1));
        var state = new ReplicaState(ReplicaState.Status.LIVE, 1, 1, Digest.EMPTY);
        var origin = new ChunkId(1);
        var copy = new ChunkId(2);
        var bytes = TestSectors.of(1, 1);
        try (var node =
                new FamilyStore(
                        files, directory.resolve("index"), options, history, index -> index)) {
            var random = new Random(2);
            for (int sector : order) {
                var timestamp =
                        new Timestamp(
                                1L + random.nextInt(100_000),
                                1L + random.nextInt(1 << 24),
                                random.nextInt(1_000));
                synchronized (node.index.lock(origin)) {
                    long _ =
                            node.index.append(
                                    new ReplicaRecord.Put(
                                            origin,
                                            state,
                                            List.of(
                                                    new ValueRun(
                                                            new SectorRun(sector, 1),
                                                            timestamp,
                                                            bytes))));
                }
            }
            node.sync();
            node.store.maintainOnce();
            long before = usedBytes();

            long _ =
                    node.index
                            .families()
                            .withLocks(
                                    origin,
                                    copy,
                                    () -> node.index.families().share(origin, copy, state));
            node.sync();
            node.store.maintainOnce();
            long grown = usedBytes() - before;
            assertTrue(grown < 1 << 20, "log and index grew by " + grown);
            assertArrayEquals(node.index.families().runs(1, 1), node.index.families().runs(1, 2));
        }
    }

    private long usedBytes() throws IOException {
        try (var files = Files.walk(directory)) {
            return files.mapToLong(file -> file.toFile().length()).sum();
        }
    }

    @Test
    void anyWordsSurviveTheirPacking() {
        long[] words = new Random(1).longs(100L * RunWords.WORDS).toArray();
        words[7] = Long.MIN_VALUE;
        words[12] = 0;
        words[17] = 0;
        var out = ByteBuffer.allocate(PackedRuns.bytes(words));
        PackedRuns.encode(words, out);
        assertEquals(0, out.remaining());
        assertArrayEquals(words, PackedRuns.decode(out.flip(), 100));
    }
}
