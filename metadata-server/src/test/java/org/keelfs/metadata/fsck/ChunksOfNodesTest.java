package org.keelfs.metadata.fsck;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.metadata.log.LocalLog;
import org.keelfs.metadata.log.MetadataLog;
import org.keelfs.metadata.nodes.CountedTables;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;
import org.keelfs.schema.ChunkRow;

/** Which chunks the comparison of a node looks at. */
class ChunksOfNodesTest {
    private static final int COUNT = 3 * ReplicaQuery.CHUNKS_MAX;

    private static void put(MetadataLog log, long id, long epoch, int... nodes) {
        var row =
                ChunkRow.created(
                        new ChunkId(id),
                        new InodeId(1),
                        id,
                        epoch,
                        new byte[0],
                        CountedTables.set(nodes),
                        0);
        var _ =
                log.submit(
                                tables -> {
                                    tables.putChunk(row);
                                    return true;
                                })
                        .join();
    }

    /** Each chunk is repaired when it is found, so it gets a new place in the index. */
    @Test
    void theWalkFindsAMovedChunkAndEnds(@TempDir Path scratch) {
        List<Throwable> fatal = new ArrayList<>();
        try (var log =
                LocalLog.open(
                        scratch, StoreBudget.SMALL, Thread.ofPlatform().factory(), fatal::add)) {
            LongStream.rangeClosed(1, COUNT).forEach(id -> put(log, id, 1, 2, 3, 4));
            put(log, COUNT + 1, 1, 1, 3, 4);
            // The move of the last chunk has drawn epoch 2, and commits during the walk.
            var epoch = new AtomicLong(2);
            var chunks = new ChunksOfNodes(log, Set.of(new NodeId(2)), Set.of(), 1, epoch::get);
            var found = new ArrayList<>(chunks.next());
            put(log, COUNT, 2, 1, 2, 3);
            for (var page = chunks.next(); !page.isEmpty(); page = chunks.next()) {
                found.addAll(page);
                page.forEach(row -> put(log, row.id().value(), epoch.incrementAndGet(), 2, 3, 4));
                assertTrue(found.size() <= 2 * COUNT);
            }
            assertEquals(
                    LongStream.rangeClosed(1, COUNT).boxed().toList(),
                    found.stream().map(row -> row.id().value()).distinct().sorted().toList());
        }
        assertEquals(List.of(), fatal);
    }
}
