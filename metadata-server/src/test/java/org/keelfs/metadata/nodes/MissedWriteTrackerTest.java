package org.keelfs.metadata.nodes;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.keelfs.base.Clock;
import org.keelfs.lease.LeaseMode;
import org.keelfs.lock.LockTableConfig;
import org.keelfs.metadata.lease.table.LeaseTable;
import org.keelfs.metadata.lease.table.LeaseTableConfig;
import org.keelfs.metadata.lock.table.LockTable;
import org.keelfs.metadata.log.LocalLog;
import org.keelfs.metadata.store.StoreBudget;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.Chunks;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Tables;

/** Which chunks are compared after the end of a mount. */
class MissedWriteTrackerTest {
    private static final int CHUNKS = 20_000;
    private static final long LONG_NS = TimeUnit.HOURS.toNanos(1);
    private static final InodeId IMAGE = new InodeId(9);
    private static final SessionId MOUNT = new SessionId(1);

    private static boolean putImage(Tables tables) {
        for (int i = 0; i < CHUNKS; i++) {
            Chunks.add(
                    tables,
                    ChunkRow.created(
                            new ChunkId(1L + i),
                            IMAGE,
                            i,
                            1,
                            new byte[0],
                            CountedTables.set(1, 2, 3),
                            0));
        }
        return true;
    }

    @Test
    void aLargeImageIsListedInStepsAndNoWholeNodeIsCompared(@TempDir Path scratch) {
        List<Throwable> fatal = new ArrayList<>();
        try (var log =
                LocalLog.open(
                        scratch, StoreBudget.SMALL, Thread.ofPlatform().factory(), fatal::add)) {
            assertTrue(log.submit(MissedWriteTrackerTest::putImage).join().result());
            Clock clock = Clock.SYSTEM;
            var nodes = new NodeTable(List.of(), LONG_NS, clock.nanoTime());
            IntStream.rangeClosed(1, 4)
                    .forEach(
                            i ->
                                    nodes.onRegistered(
                                            NodeRows.of(i, "n" + i), 1, 1, clock.nanoTime()));
            var leases =
                    new LeaseTable(
                            new LeaseTableConfig(
                                    LONG_NS, 0, LONG_NS, LONG_NS, LONG_NS, 9, 9, 1L << 60),
                            0,
                            () -> 1);
            leases.onOpen(MOUNT, clock.nanoTime());
            assertNotNull(leases.tryGrant(MOUNT, IMAGE, LeaseMode.WRITE));
            var tracker =
                    new MissedWriteTracker(
                            log,
                            clock,
                            leases,
                            new LockTable(LockTableConfig.forHeap(1 << 28), leases, _ -> "mount"),
                            nodes,
                            _ -> {});

            tracker.onEvicted(MOUNT, true);
            Set<ChunkId> compared = new HashSet<>();
            for (int tick = 1;
                    nodes.all().stream().anyMatch(node -> node.row().comparison().due());
                    tick++) {
                assertTrue(tick < 2_000);
                if (tick % 20 == 0) {
                    Set<ChunkId> due = nodes.comparisons().chunksToCompare(clock.nanoTime());
                    nodes.comparisons().onChunksCompared(due, clock.nanoTime());
                    compared.addAll(due);
                }
                tracker.tick();
            }
            assertEquals(CHUNKS, compared.size());
        }
        assertEquals(List.of(), fatal);
    }
}
