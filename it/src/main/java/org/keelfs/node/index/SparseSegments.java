package org.keelfs.node.index;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import org.keelfs.model.Payload;
import org.keelfs.model.Timestamp;
import org.keelfs.node.store.LogPosition;
import org.keelfs.node.store.RunWords;
import org.keelfs.register.Digest;
import org.keelfs.register.ReplicaState;

/**
 * Makes the store of a stopped node look full, for scripts/scale. It is in this package because it
 * writes the index without a log.
 */
public final class SparseSegments {
    /**
     * Higher than all chunk IDs that the metadata server has allocated. The server ignores such
     * chunks.
     */
    private static final long FIRST_CHUNK = 1L << 40;

    /** Runs of 1 MiB that fit a segment. */
    private static final int RUNS = 63;

    private static final int RUN_SECTORS = 256;
    private static final int RUN_BYTES = RUN_SECTORS * Payload.STORED_SECTOR_BYTES;
    private static final int HEADER_BYTES = 4_096;
    private static final int SEGMENT_BYTES = HEADER_BYTES + RUNS * RUN_BYTES;

    private SparseSegments() {}

    /** Adds segments as sparse files, and a chunk for each of them. */
    public static void add(Path store, int count) throws IOException {
        try (var index = new IndexFile(store.resolve("index"), 8 << 20)) {
            int first = LogPosition.segment(index.checkpointPosition()) + 10;
            long[] run = new long[RunWords.WORDS];
            for (int segment = first; segment < first + count; segment++) {
                try (var file =
                        new RandomAccessFile(
                                store.resolve("%08x.segment".formatted(segment)).toFile(), "rw")) {
                    file.setLength(SEGMENT_BYTES);
                }
                var entry = new ChunkEntry(index, FIRST_CHUNK + segment);
                entry.state = new ReplicaState(ReplicaState.Status.LIVE, 1, 1, Digest.EMPTY);
                for (int i = 0; i < RUNS; i++) {
                    RunWords.set(
                            run,
                            0,
                            i * RUN_SECTORS,
                            RUN_SECTORS,
                            new Timestamp(1, i + 1, 1),
                            false,
                            LogPosition.of(segment, HEADER_BYTES + i * RUN_BYTES));
                    entry.runs.put(run, 0, (_, _) -> {});
                }
                index.write(entry.takeChanges());
            }
            index.checkpoint(LogPosition.of(first + count - 1, SEGMENT_BYTES), index.floor());
        }
    }
}
