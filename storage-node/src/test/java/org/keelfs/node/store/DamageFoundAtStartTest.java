package org.keelfs.node.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.buffer.BufferPool;
import org.keelfs.model.ChunkId;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.node.index.ChunkIndex;
import org.keelfs.register.Digest;
import org.keelfs.register.ReplicaRecord;
import org.keelfs.register.ReplicaState;
import org.keelfs.register.ReplicaState.Status;
import org.keelfs.register.ValueRun;

/** A damaged sector that recovery finds has to be told to the metadata server, which heals it. */
@Timeout(60)
class DamageFoundAtStartTest {
    /** No checkpoint but those of a start. */
    private static final StoreOptions OPTIONS =
            new StoreOptions(256 << 10, 4 << 20, 1 << 30, 3_600_000, 1 << 20, 3_600_000);

    private static final ChunkId CHUNK = new ChunkId(1);

    @TempDir Path directory;

    private static long append(ChunkIndex index, int first, long counter) {
        var state = new ReplicaState(Status.LIVE, 1, 1, Digest.EMPTY);
        var value =
                new ValueRun(
                        new SectorRun(first, 3),
                        new Timestamp(1, counter, 1),
                        TestSectors.of(3, counter));
        synchronized (index.lock(CHUNK)) {
            return index.append(new ReplicaRecord.Put(CHUNK, state, List.of(value)));
        }
    }

    @Test
    void itIsReportedLikeOneThatAReaderFinds() throws Exception {
        var files = new MemoryFiles();
        Path before = Files.createDirectories(directory.resolve("before"));
        Path after = Files.createDirectories(directory.resolve("after"));
        MemoryFiles left;
        long location;
        var pool = new BufferPool("test", 8 << 20);
        var index = new ChunkIndex(before, 1 << 20, 1 << 20, () -> {});
        try (var store =
                new SectorStore(files, index, OPTIONS, pool, TestLog::startThread, _ -> {})) {
            store.commit().awaitDurable(append(index, 0, 1));
            store.commit().awaitDurable(append(index, 10, 2)); // proves that the first is durable
            synchronized (index.lock(CHUNK)) {
                location = RunWords.location(index.locations(CHUNK, new SectorRun(1, 1)), 0);
            }
            left = files.copy(); // what kill -9 leaves
            copy(before, after);
        }
        // One sector rots.
        String name = Segment.name(LogPosition.segment(location));
        byte[] bytes = left.bytes(name);
        bytes[LogPosition.offset(location) + 100] ^= 1;
        left.put(name, bytes);

        var again = new ChunkIndex(after, 1 << 20, 1 << 20, () -> {});
        try (var store =
                new SectorStore(left, again, OPTIONS, pool, TestLog::startThread, _ -> {})) {
            assertFalse(store.identity().logDamaged());
            synchronized (again.lock(CHUNK)) {
                assertEquals(
                        List.of(new SectorRun(1, 1)),
                        again.damagedRuns(CHUNK, new SectorRun(0, 100)));
            }
            assertEquals(List.of(1L), again.unreadableChunks(16), "what the heartbeat tells");
        }
        pool.close();
    }

    private static void copy(Path from, Path to) throws IOException {
        try (var all = Files.list(from)) {
            for (Path file : all.toList()) {
                if (!file.endsWith("LOCK")) {
                    Files.copy(file, to.resolve(file.getFileName()));
                }
            }
        }
    }
}
