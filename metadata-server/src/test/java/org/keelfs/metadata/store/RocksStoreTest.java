package org.keelfs.metadata.store;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.metadata.tables.StoredTables;
import org.keelfs.metadata.transaction.RaiseFormatTransaction;
import org.keelfs.model.ChunkId;
import org.keelfs.model.FileType;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.schema.ChunkMapEntry;
import org.keelfs.schema.Counter;
import org.keelfs.schema.EntryRow;
import org.keelfs.schema.GarbageRow;
import org.keelfs.schema.MetadataFormat;
import org.keelfs.schema.Tables;
import org.keelfs.schema.XattrRow;

/** Random changes and reads on RocksDB, many in one record, and the same in memory. */
class RocksStoreTest {
    private static final int INODES = 4;

    @TempDir Path directory;

    private final Random random = new Random(11);
    private final Tables memory = StoredTables.inMemory();

    @Test
    void aChangeSeesItsOwnRowsBetweenThoseOfEarlierOnes() {
        try (RocksStore store = RocksStore.open(directory, StoreBudget.SMALL)) {
            for (int record = 0; record < 300; record++) {
                List<Function<Tables, Object>> steps = new ArrayList<>();
                for (int i = random.nextInt(40); i >= 0; i--) {
                    steps.add(random.nextInt(3) == 0 ? randomRead() : randomChange());
                }
                assertEquals(
                        steps.stream().map(step -> step.apply(memory)).toList(),
                        store.change(t -> steps.stream().map(step -> step.apply(t)).toList()),
                        "record " + record);
            }
            assertEquals(all(memory), store.read(RocksStoreTest::all));
        }
        try (RocksStore again = RocksStore.open(directory, StoreBudget.SMALL)) {
            assertEquals(all(memory), again.read(RocksStoreTest::all));
        }
    }

    @Test
    void aStoreOfAnotherFormatIsRefusedAndStaysAsItIs() throws IOException {
        RocksStore.open(directory, StoreBudget.SMALL).close();
        Path format = directory.resolve("format");
        Files.writeString(format, "2\n");
        assertRefused("has format 2");
        Files.writeString(format, "99\n");
        assertRefused("has format 99");

        Files.delete(format);
        assertRefused("has no format number");
    }

    @Test
    void openingLocksOutAllButTheLastReleaseAndTheSwitchThatOneToo() throws IOException {
        RocksStore.open(directory, StoreBudget.SMALL).close();
        Files.writeString(directory.resolve("format"), "11\n");
        try (RocksStore store = RocksStore.open(directory, StoreBudget.SMALL)) {
            assertEquals("13\n", Files.readString(directory.resolve("format")));
            var _ = store.change(new RaiseFormatTransaction()::apply);
            assertEquals("14\n", Files.readString(directory.resolve("format")));
        }
    }

    /** The log of 0.2.0 raises the format to 12. Servers of 0.3.0 must still read our copies. */
    @Test
    void theStoreAndItsCheckpointsKeepTheFormatOfTheLastRelease(@TempDir Path copies)
            throws IOException {
        try (RocksStore store = RocksStore.open(directory, StoreBudget.SMALL)) {
            assertEquals("13\n", formatOfCheckpoint(store, copies.resolve("first")));
            var _ =
                    store.change(
                            tables -> {
                                tables.putCounter(Counter.FORMAT, 12);
                                return true;
                            });
            assertEquals("13\n", Files.readString(directory.resolve("format")));
            assertEquals("13\n", formatOfCheckpoint(store, copies.resolve("second")));
        }
        try (RocksStore store = RocksStore.open(directory, StoreBudget.SMALL)) {
            assertEquals(false, store.read(MetadataFormat::isNewest));
            var _ = store.change(new RaiseFormatTransaction()::apply);

            assertEquals(true, store.read(MetadataFormat::isNewest));
            assertEquals("14\n", formatOfCheckpoint(store, copies.resolve("third")));
        }
    }

    private static String formatOfCheckpoint(RocksStore store, Path copy) throws IOException {
        store.checkpoint(copy);
        return Files.readString(copy.resolve("format"));
    }

    private void assertRefused(String reason) throws IOException {
        List<Path> before = files();
        var refusal =
                assertThrows(
                        StoreException.class,
                        () -> RocksStore.open(directory, StoreBudget.SMALL).close());
        assertEquals(
                "the metadata store in "
                        + directory
                        + " "
                        + reason
                        + ", and this program reads only the formats 11 to 14: use the build of Keelfs that wrote the store",
                refusal.getMessage());
        assertEquals(before, files());
    }

    private List<Path> files() throws IOException {
        try (var files = Files.list(directory)) {
            return files.sorted().toList();
        }
    }

    private InodeId anyInode() {
        return new InodeId(1 + random.nextInt(INODES));
    }

    private Function<Tables, Object> randomChange() {
        InodeId inode = anyInode();
        int number = 1 + random.nextInt(12);
        Name name = Name.of("n" + number);
        var entry = new EntryRow(name, anyInode(), FileType.REGULAR, number);
        var xattr = new XattrRow(name, new byte[random.nextInt(2)]);
        // Also indexes of more than 31 bits.
        var position =
                new ChunkMapEntry(Integer.MAX_VALUE - 6L + number, new ChunkId(number), number);
        int kind = random.nextInt(6);
        return tables -> {
            switch (kind) {
                case 0 -> tables.putEntry(inode, entry);
                case 1 -> tables.deleteEntry(inode, entry);
                case 2 -> tables.putXattr(inode, xattr);
                case 3 -> tables.deleteXattr(inode, name);
                case 4 -> tables.putMapEntry(inode, position);
                default -> tables.deleteChunkAt(inode, position.index());
            }
            return kind;
        };
    }

    private Function<Tables, Object> randomRead() {
        InodeId inode = anyInode();
        int from = random.nextInt(12);
        int limit = 1 + random.nextInt(8);
        return tables -> rows(tables, inode, from, limit);
    }

    private static List<Object> all(Tables tables) {
        List<Object> all = new ArrayList<>();
        for (int inode = 1; inode <= INODES; inode++) {
            all.add(rows(tables, new InodeId(inode), 0, 100));
        }
        return all;
    }

    private static List<Object> rows(Tables tables, InodeId inode, int from, int limit) {
        return List.of(
                tables.entriesAfter(inode, from, limit),
                tables.entry(inode, Name.of("n" + from)) != null,
                tables.xattrs(inode, limit).stream()
                        .map(x -> x.name() + "=" + x.value().length)
                        .toList(),
                tables.chunkMapFrom(inode, Integer.MAX_VALUE - 6L + from, limit));
    }

    /**
     * Each heartbeat looks for garbage. RocksDB steps over deleted rows until it has compacted
     * them.
     */
    @Test
    void deletedGarbageDoesNotSlowDownTheSearchForMore() {
        var replicas = new ReplicaSet(List.of(new NodeId(1)));
        try (RocksStore store = RocksStore.open(directory, StoreBudget.SMALL)) {
            forEachChunk(store, (t, id) -> t.putGarbage(new GarbageRow(id, false, 0, 1, replicas)));
            long allNs = quickest(() -> store.read(t -> t.garbageAfter(0, Integer.MAX_VALUE)));
            forEachChunk(store, Tables::deleteGarbage);
            await().atMost(Duration.ofMinutes(1))
                    .until(
                            () -> quickest(() -> store.read(t -> t.garbageAfter(0, 1))),
                            ns -> ns < allNs / 20);
        }
    }

    private static void forEachChunk(RocksStore store, BiConsumer<Tables, ChunkId> change) {
        for (long next = 1; next < 300_000; next += 1_000) {
            var ids = LongStream.range(next, next + 1_000).mapToObj(ChunkId::new);
            var _ =
                    store.change(
                            t -> {
                                ids.forEach(id -> change.accept(t, id));
                                return t;
                            });
        }
    }

    private static long quickest(Runnable read) {
        long bestNs = Long.MAX_VALUE;
        for (int i = 0; i < 3; i++) {
            long beganNs = System.nanoTime();
            read.run();
            bestNs = Math.min(bestNs, System.nanoTime() - beganNs);
        }
        return bestNs;
    }
}
