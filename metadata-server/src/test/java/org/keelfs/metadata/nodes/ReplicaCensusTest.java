package org.keelfs.metadata.nodes;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Clock;
import org.keelfs.metadata.log.LocalLog;
import org.keelfs.metadata.log.ServiceContext;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;
import org.keelfs.register.NonVoting;
import org.keelfs.schema.ChunkRow;

/** What the server reads to know where its chunks are. */
class ReplicaCensusTest {
    private final CountedTables rows = new CountedTables();

    /** The nodes 1 and so on. */
    private static NodeTable nodes(NonVoting... votes) {
        return new NodeTable(
                IntStream.range(0, votes.length)
                        .mapToObj(i -> NodeRows.of(i + 1, "node" + i, votes[i]))
                        .toList(),
                1,
                0);
    }

    /** The numbers of chunks by their non-voting members. */
    private Map<String, Long> count(NonVoting... votes) {
        var _ = rows.takeReads();
        return new CensusCount(nodes(votes), 0)
                .read(rows.tables).chunks.stream()
                        .collect(
                                Collectors.toMap(
                                        each -> each.impaired().toString(),
                                        NodeSetShare::count,
                                        Long::sum));
    }

    @Test
    void aStartReadsOneRowForEachReplicaSet() {
        rows.addChunks(1, 5_000, 1, 2, 3);
        rows.addChunks(5_001, 5_000, 2, 3, 4);
        rows.addPack(20_000, 1, 2, 3);
        rows.addPack(20_010, 3, 1, 2);
        assertEquals(Map.of("[]", 10_000L), count(NonVoting.NONE));
        assertEquals(3, rows.takeReads());
    }

    @Test
    void onlyTheChunksWithoutAVoteAreRead() {
        rows.addChunks(1, 5_000, 1, 2, 3);
        NonVoting[] votes = {
            new NonVoting(11, 101, 121), new NonVoting(6, 111, 131), NonVoting.NONE
        };
        assertEquals(Map.of("[n1, n2]", 15L, "[n1]", 15L, "[n2]", 10L, "[]", 4_960L), count(votes));
        assertEquals(
                1 + 40 + 3, rows.takeReads(), "the counter, the chunks, and the end of each range");
        rows.move(1, 6_000, 1, 2, 3);
        assertEquals(14, count(votes).get("[n1, n2]"));
    }

    @Test
    void aNewChunkAndADeletedOneCostTwoMoreKeys() {
        rows.addChunks(1, 1, 1, 2, 3);
        assertEquals(3, rows.takeWrites());
        var id = new ChunkId(1);
        rows.tables.putChunk(Objects.requireNonNull(rows.tables.chunk(id)).withEpoch(9));
        assertEquals(1, rows.takeWrites());
        rows.tables.deleteChunk(id);
        assertEquals(3, rows.takeWrites());
        assertEquals(Map.of(), count());
        assertEquals(0, rows.takeReads());
    }

    /** An order about a node must not rest on a count that has begun before it. */
    @Test
    void aCallerGetsACountThatBeginsAfterItsCall(@TempDir Path scratch)
            throws InterruptedException {
        List<Throwable> fatal = new ArrayList<>();
        try (var log =
                LocalLog.open(
                        scratch, StoreBudget.SMALL, Thread.ofPlatform().factory(), fatal::add)) {
            var tasks = new LinkedBlockingQueue<Runnable>();
            var census =
                    new ReplicaCensus(
                            new ServiceContext(log, tasks::add, Clock.SYSTEM),
                            nodes(NonVoting.NONE),
                            Runnable::run);
            census.tick();
            var row =
                    ChunkRow.created(
                            new ChunkId(1),
                            new InodeId(1),
                            0,
                            1,
                            new byte[0],
                            CountedTables.set(1),
                            0);
            var _ =
                    log.submit(
                                    tables -> {
                                        tables.putChunk(row);
                                        return true;
                                    })
                            .join();
            List<Long> held = new ArrayList<>();
            census.afterNextCount(_ -> held.add(census.lossOf(new NodeId(1), Set.of()).held()));
            assertFalse(census.isComplete());
            tasks.take().run();
            assertTrue(census.isComplete());
            assertEquals(List.of(), held);
            tasks.take().run();
            assertEquals(List.of(1L), held);
        }
        assertEquals(List.of(), fatal);
    }
}
