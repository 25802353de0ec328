package org.keelfs.metadata.nodes;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Clock;
import org.keelfs.metadata.log.LocalLog;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.namespace.ChunkRow;
import org.keelfs.namespace.Tables;

/** How soon the server knows where its chunks are. */
class ReplicaCensusTest {
    private static final int CHUNKS = 10_000;
    private static final NodeId NODE = new NodeId(1);

    @TempDir Path scratch;

    private static int fill(Tables tables) {
        var set = new ReplicaSet(List.of(NODE));
        for (long id = 1; id <= CHUNKS; id++) {
            tables.putChunk(
                    ChunkRow.created(new ChunkId(id), new InodeId(1), id, 1, new byte[0], set, 0));
        }
        return CHUNKS;
    }

    /** Until then, {@code keelfs status} cannot say that all data is safe. */
    @Test
    void theFirstCountHurries() {
        List<Throwable> fatal = new ArrayList<>();
        try (var log =
                LocalLog.open(
                        scratch, StoreBudget.SMALL, Thread.ofPlatform().factory(), fatal::add)) {
            var _ = log.submit(ReplicaCensusTest::fill).join();
            var nodes = new NodeTable(List.of(NodeRows.of(1, "node1")), 1, Clock.SYSTEM.nanoTime());
            var census = new ReplicaCensus(log, nodes, Clock.SYSTEM);
            census.tick();
            assertTrue(census.isComplete());
            assertEquals(CHUNKS, census.lossOf(NODE, Set.of()).held());
        }
        assertEquals(List.of(), fatal);
    }
}
