package org.keelfs.node.store;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.buffer.BufferPool;
import org.keelfs.model.ChunkId;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.node.index.ChunkIndex;
import org.keelfs.register.Digest;
import org.keelfs.register.NonVoting;
import org.keelfs.register.ReplicaRecord;
import org.keelfs.register.ReplicaState;
import org.keelfs.register.ReplicaState.Status;
import org.keelfs.register.ValueRun;

/** A checkpoint begins while the last live run of a segment is partly overwritten. */
@Timeout(60)
class LiveSegmentTest {
    private static final StoreOptions OPTIONS =
            new StoreOptions(256 << 10, 4 << 20, 400 << 10, 30, 1 << 20, 3);
    private static final ChunkId CHUNK = new ChunkId(1);

    @TempDir Path directory;

    /** The real index. One writer can be stopped inside of a change of the live bytes. */
    private static final class Slow implements SectorIndex {
        final ChunkIndex index;
        volatile Thread stopped;
        volatile boolean inside;
        final CountDownLatch goOn = new CountDownLatch(1);
        volatile boolean inCheckpoint;

        Slow(ChunkIndex index) {
            this.index = index;
        }

        @Override
        public void start(GroupCommit commit, LiveBytes live) {
            index.start(
                    commit,
                    (location, sectors) -> {
                        live.add(location, sectors);
                        if (sectors < 0 && Thread.currentThread().equals(stopped)) {
                            stopped = null;
                            inside = true;
                            awaitCheckpoint();
                            inside = false;
                        }
                    });
        }

        /** Not for the end of one that began before: it may wait for this writer. */
        private void awaitCheckpoint() {
            try {
                boolean begun;
                do {
                    begun = goOn.await(10, TimeUnit.MILLISECONDS);
                } while (!begun && !inCheckpoint);
            } catch (InterruptedException e) {
                throw new IllegalStateException(e);
            }
        }

        /** SectorStore calls this right behind {@link Compactor#deadSegments}. */
        @Override
        public long checkpoint() throws InterruptedException {
            if (inside) {
                goOn.countDown();
            }
            inCheckpoint = true;
            try {
                return index.checkpoint();
            } finally {
                inCheckpoint = false;
            }
        }

        @Override
        public long checkpointPosition() {
            return index.checkpointPosition();
        }

        @Override
        public void load(LiveBytes live) {
            index.load(live);
        }

        @Override
        public void replay(LogRecord record) {
            index.replay(record);
        }

        @Override
        public void markAllDamaged() throws InterruptedException {
            index.markAllDamaged();
        }

        @Override
        public void awaitCapacity() throws InterruptedException {
            index.awaitCapacity();
        }

        @Override
        public void setNonVoting(NonVoting nonVoting) {
            index.setNonVoting(nonVoting);
        }

        @Override
        public FamilyIndex families() {
            return index.families();
        }

        @Override
        public boolean markDamaged(long chunk, int first, int sectorCount, long location) {
            return index.markDamaged(chunk, first, sectorCount, location);
        }

        @Override
        public void forEachChunk(LongConsumer action) {
            index.forEachChunk(action);
        }

        @Override
        public void close() {
            index.close();
        }
    }

    private static ReplicaRecord put(ChunkId chunk, int first, int count, long counter) {
        var state = new ReplicaState(Status.LIVE, 1, 1, Digest.EMPTY);
        var value =
                new ValueRun(
                        new SectorRun(first, count),
                        new Timestamp(1, counter, 1),
                        TestSectors.of(count, counter));
        return new ReplicaRecord.Put(chunk, state, List.of(value));
    }

    private static void append(SectorStore store, ChunkIndex index, ChunkId chunk, ReplicaRecord r)
            throws InterruptedException {
        long position;
        synchronized (index.lock(chunk)) {
            position = index.append(r);
        }
        store.commit().awaitDurable(position);
    }

    @Test
    void aSegmentWithLiveSectorsStays() throws Exception {
        var files = new MemoryFiles();
        var pool = new BufferPool("test", 8 << 20);
        var index =
                new ChunkIndex(
                        Files.createDirectories(directory.resolve("index")),
                        1 << 20,
                        1 << 20,
                        () -> {});
        var slow = new Slow(index);
        String live;
        try (var store =
                new SectorStore(files, slow, OPTIONS, pool, TestLog::startThread, _ -> {})) {
            // One run of 50 sectors fills most of a segment, so that it is not compacted.
            append(store, index, CHUNK, put(CHUNK, 0, 50, 1));
            int segment = LogPosition.segment(RunWords.location(locations(index), 0));
            // The log goes on in later segments.
            long counter = 2;
            while (LogPosition.segment(store.commit().appendedPosition()) < segment + 2) {
                var other = new ChunkId(2);
                append(store, index, other, put(other, 0, 20, counter++));
            }
            // A program overwrites one of the 50 sectors. Its thread loses the CPU while a
            // checkpoint begins.
            for (int i = 0; slow.goOn.getCount() > 0; i++) {
                slow.stopped = Thread.currentThread();
                append(store, index, CHUNK, put(CHUNK, 10 + i % 30, 1, counter++));
            }

            long[] words = locations(index);
            assertTrue(words.length > 0);
            assertFalse(RunWords.isDamaged(words, 0));
            live = Segment.name(LogPosition.segment(RunWords.location(words, 0)));
        }
        assertTrue(files.list().contains(live), "49 acknowledged sectors are in " + live);
        pool.close();
    }

    private static long[] locations(ChunkIndex index) {
        synchronized (index.lock(CHUNK)) {
            return index.locations(CHUNK, new SectorRun(0, 100));
        }
    }
}
