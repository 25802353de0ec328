package org.keelfs.node.store;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.NavigableMap;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;
import org.keelfs.buffer.BufferPool;
import org.keelfs.model.ChunkId;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.node.index.ChunkIndex;
import org.keelfs.register.Digest;
import org.keelfs.register.ReplicaRecord;
import org.keelfs.register.ReplicaState;
import org.keelfs.register.ValueRun;

/** A real store whose chunks share sectors, and a model of what each chunk has. One thread. */
final class FamilyStore implements AutoCloseable {
    static final int SECTORS = 32;
    static final int SEGMENT_BYTES = 256 << 10;

    /** The test calls {@link SectorStore#maintainOnce}, and each round ends with a checkpoint. */
    static final StoreOptions BY_HAND =
            new StoreOptions(SEGMENT_BYTES, 4 << 20, 0, 0, 1 << 20, 3_600_000);

    private static final ReplicaState SEALED =
            new ReplicaState(ReplicaState.Status.LIVE, 1, 1, Digest.EMPTY);

    /** A sector. Its bytes come from the seed; 0 is a hole. */
    record SectorValue(Timestamp timestamp, long seed) {}

    /** A chunk after a record. Without sectors the chunk is gone. */
    record ChunkImage(
            long position, long chunk, long family, SortedMap<Integer, SectorValue> sectors) {}

    final ChunkIndex index;
    final SectorStore store;
    final NavigableMap<Long, ChunkImage> chunks = new TreeMap<>();
    private final List<ChunkImage> history;
    private final BufferPool pool = new BufferPool("test", 8 << 20);

    /** Opens the store, and takes from the history what a crash has lost. */
    FamilyStore(
            StoreFiles files,
            Path directory,
            StoreOptions options,
            List<ChunkImage> history,
            Function<ChunkIndex, SectorIndex> variant)
            throws IOException {
        this.history = history;
        // Little memory: entries are written before their checkpoint.
        this.index =
                new ChunkIndex(Files.createDirectories(directory), 64 << 10, 1 << 20, () -> {});
        this.store =
                new SectorStore(
                        files, variant.apply(index), options, pool, TestLog::startThread, _ -> {});
        history.removeIf(image -> image.position() > store.recoveredPosition());
        history.forEach(this::show);
    }

    private void show(ChunkImage image) {
        if (image.sectors().isEmpty()) {
            chunks.remove(image.chunk());
        } else {
            chunks.put(image.chunk(), image);
        }
    }

    private void note(
            long position, long chunk, long family, SortedMap<Integer, SectorValue> sectors) {
        history.add(new ChunkImage(position, chunk, family, sectors));
        show(history.getLast());
    }

    private long append(long chunk, long family, ReplicaRecord record) {
        synchronized (index.lock(new ChunkId(chunk))) {
            return index.append(record, family);
        }
    }

    private static List<ValueRun> values(SortedMap<Integer, SectorValue> sectors) {
        return sectors.entrySet().stream()
                .map(
                        each ->
                                new ValueRun(
                                        new SectorRun(each.getKey(), 1),
                                        each.getValue().timestamp(),
                                        each.getValue().seed() == 0
                                                ? null
                                                : TestSectors.of(1, each.getValue().seed())))
                .toList();
    }

    /** Writes sectors with a timestamp that no other call has. */
    void write(long chunk, SectorRun run, long counter, boolean hole) {
        var written = new TreeMap<Integer, SectorValue>();
        for (int i = run.first(); i < run.end(); i++) {
            written.put(
                    i,
                    new SectorValue(
                            new Timestamp(1, counter, 1), hole ? 0 : counter * SECTORS + i));
        }
        ChunkImage before =
                chunks.getOrDefault(chunk, new ChunkImage(0, chunk, chunk, new TreeMap<>()));
        var after = new TreeMap<>(before.sectors());
        after.putAll(written);
        note(
                append(
                        chunk,
                        0,
                        new ReplicaRecord.Put(new ChunkId(chunk), SEALED, values(written))),
                chunk,
                before.family(),
                after);
    }

    void share(long origin, long copy) {
        var from = new ChunkId(origin);
        var to = new ChunkId(copy);
        long position =
                index.families()
                        .withLocks(from, to, () -> index.families().share(from, to, SEALED));
        note(position, copy, chunks.get(origin).family(), chunks.get(origin).sectors());
    }

    /** The chunk comes from another node, as in healing. */
    void fill(long chunk, long family, SortedMap<Integer, SectorValue> sectors) {
        var unsealed = new ReplicaState(ReplicaState.Status.LIVE, 1, 0, Digest.EMPTY);
        note(
                append(
                        chunk,
                        family,
                        new ReplicaRecord.Put(new ChunkId(chunk), unsealed, values(sectors))),
                chunk,
                family,
                sectors);
    }

    /** The chunk comes from a mount, as in catching up: {@link #install} follows. */
    void stage(long chunk, long family, SortedMap<Integer, SectorValue> sectors) {
        long _ =
                append(
                        chunk,
                        family,
                        new ReplicaRecord.Stage(new ChunkId(chunk), SEALED, 1, values(sectors)));
    }

    void install(long chunk, long family, SortedMap<Integer, SectorValue> sectors) {
        note(
                append(
                        chunk,
                        family,
                        new ReplicaRecord.Install(new ChunkId(chunk), SEALED, List.of())),
                chunk,
                family,
                sectors);
    }

    void drop(long chunk, boolean tombstone) {
        var id = new ChunkId(chunk);
        var gone = new ReplicaState(ReplicaState.Status.TOMBSTONE, 1, 0, Digest.EMPTY);
        note(
                append(
                        chunk,
                        0,
                        tombstone
                                ? new ReplicaRecord.Tombstone(id, gone)
                                : new ReplicaRecord.Drop(id)),
                chunk,
                chunk,
                new TreeMap<>());
    }

    void sync() throws InterruptedException {
        store.commit().awaitDurable(store.commit().appendedPosition());
    }

    /** Compares each sector with the model. Returns the number of different locations. */
    int check() throws IOException, InterruptedException {
        var locations = new HashSet<Long>();
        for (ChunkImage image : chunks.values()) {
            synchronized (index.lock(new ChunkId(image.chunk()))) {
                // Compaction may have moved a sector this moment.
                sync();
                for (int sector = 0; sector < SECTORS; sector++) {
                    check(image, sector, locations);
                }
            }
        }
        index.invariants();
        return locations.size();
    }

    private void check(ChunkImage image, int sector, Set<Long> locations) throws IOException {
        long[] words = index.locations(new ChunkId(image.chunk()), new SectorRun(sector, 1));
        SectorValue value = image.sectors().get(sector);
        String lost = "lost: sector " + sector + " of chunk " + image.chunk();
        assertEquals(
                value == null ? null : value.timestamp(),
                words.length == 0 ? null : RunWords.timestamp(words, 0),
                lost);
        if (value == null) {
            return;
        }
        assertEquals(value.seed() != 0, RunWords.hasBytes(words, 0), lost);
        if (value.seed() != 0) {
            long location = RunWords.location(words, 0);
            locations.add(location);
            Segment segment = store.log().segment(LogPosition.segment(location));
            assertNotNull(segment, lost);
            var bytes = ByteBuffer.allocate(Payload.STORED_SECTOR_BYTES);
            segment.readFully(bytes, LogPosition.offset(location));
            assertArrayEquals(
                    TestSectors.bytes(TestSectors.of(1, value.seed())), bytes.array(), lost);
        }
    }

    @Override
    public void close() throws IOException {
        try {
            store.close();
        } finally {
            pool.close();
        }
    }
}
