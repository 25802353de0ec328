package org.keelfs.metadata.nodes;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.base.Clock;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.schema.NodeRow;

/** Which stores may get a replica. */
class NodeTableTest {
    private static final long HEARTBEAT_NS = 100;
    private static final long SECOND_NS = 1_000_000_000L;
    private static final long DAY_NS = 86_400 * SECOND_NS;

    private static List<Integer> candidates(NodeTable nodes, long nowNs) {
        return nodes.placement().candidates(nowNs).stream()
                .map(each -> each.node().value())
                .sorted()
                .toList();
    }

    @Test
    void oneStoreOfEachCertificateTakesPart() {
        var first = NodeRows.of(1, "a");
        var second = NodeRows.of(3, "a");
        var nodes = new NodeTable(List.of(first, NodeRows.of(2, "b"), second), HEARTBEAT_NS, 0);
        assertEquals(List.of(2, 3), candidates(nodes, 0), "the newest while none is alive");
        nodes.onRegistered(first, 1, 1, 0);
        assertEquals(List.of(1, 2), candidates(nodes, 0), "the one that is alive");
        nodes.onRegistered(second, 1, 1, 0);
        assertEquals(List.of(2, 3), candidates(nodes, 0));
        nodes.update(second.removed());
        assertEquals(List.of(1, 2), candidates(nodes, 0));
    }

    @Test
    void aNodeThatComesBackMayBeBehindUntilItsReplicasAreCompared() {
        var old = NodeRows.of(1, "a");
        var fresh = NodeRows.of(2, "b");
        var nodes = new NodeTable(List.of(old), HEARTBEAT_NS, 0);
        nodes.onRegistered(old, 1, 1, 0);
        nodes.onRegistered(fresh, 1, 1, 0);
        assertFalse(nodes.node(fresh.id()).mayBeStale(), "it has no replicas yet");
        assertTrue(nodes.node(old.id()).mayBeStale());
        nodes.comparisons().onCompared(Set.of(old.id()), 0);
        assertTrue(nodes.node(old.id()).mayBeStale(), "this comparison began too early");
        nodes.comparisons().onCompared(Set.of(old.id()), 20 * SECOND_NS);
        assertFalse(nodes.node(old.id()).mayBeStale());
    }

    @Test
    void replicasAreComparedAfterAnAbsenceAndOnceADay() {
        var row = NodeRows.of(1, "a");
        var due = Set.of(row.id());
        var nodes = new NodeTable(List.of(row), SECOND_NS, 0);
        assertEquals(Set.of(), nodes.comparisons().toCompare(DAY_NS), "it was never heard");
        nodes.onRegistered(row, 1, 1, 0);
        assertEquals(Set.of(), live(nodes, 0, 9));
        assertEquals(due, live(nodes, 9, 11));

        assertEquals(Set.of(), live(nodes, 20, 29), "it was away");
        nodes.comparisons().onCompared(due, 11 * SECOND_NS);
        assertEquals(due, live(nodes, 29, 31), "it was away while it was compared");
        nodes.comparisons().onCompared(due, 31 * SECOND_NS);
        assertEquals(Set.of(), live(nodes, 31, 86_400 + 30));
        assertEquals(due, live(nodes, 86_400 + 30, 86_400 + 32));
    }

    @Test
    void aChunkThatAMountReportsIsComparedAtOnceAndUntilItIsRepaired() {
        var row = NodeRows.of(1, "a");
        var chunk = new ChunkId(7);
        var nodes = new NodeTable(List.of(), DAY_NS, 0);
        nodes.onRegistered(row, 1, 1, 0);
        nodes.comparisons().onMissed(row.id(), chunk, 1);
        assertEquals(Set.of(chunk), nodes.comparisons().chunksToCompare(1));
        nodes.comparisons().onMissed(row.id(), chunk, 3);
        nodes.comparisons().onChunksCompared(Set.of(chunk), 2);
        assertEquals(
                Set.of(chunk),
                nodes.comparisons().chunksToCompare(4),
                "it missed another write meanwhile");
        nodes.comparisons().onChunksCompared(Set.of(chunk), 4);
        nodes.comparisons().onUnrepaired(row.id(), chunk, 5);
        assertTrue(nodes.node(row.id()).mayBeStale());
        assertEquals(Set.of(), nodes.comparisons().chunksToCompare(SECOND_NS));
        assertEquals(Set.of(chunk), nodes.comparisons().chunksToCompare(60 * SECOND_NS));
        nodes.comparisons().onChunksCompared(Set.of(chunk), 60 * SECOND_NS);
        assertFalse(nodes.node(row.id()).mayBeStale());
    }

    @Test
    void tooManyReportedChunksMakeAComparisonOfTheWholeNode() {
        var row = NodeRows.of(1, "a");
        var nodes = new NodeTable(List.of(), DAY_NS, 0);
        nodes.onRegistered(row, 1, 1, 0);
        for (int chunk = 1; chunk <= NodeTable.MISSED_CHUNKS_MAX + 1; chunk++) {
            nodes.comparisons().onMissed(row.id(), new ChunkId(chunk), 1);
        }
        assertEquals(Set.of(row.id()), nodes.comparisons().toCompare(1));
        nodes.comparisons().onCompared(Set.of(row.id()), 2);
        assertFalse(nodes.node(row.id()).mayBeStale());
    }

    @ParameterizedTest
    @ValueSource(ints = {1, NodeTable.MISSED_CHUNKS_MAX + 1})
    void checksInALoopDoNotPostponeARepair(int chunks) {
        var row = NodeRows.of(1, "a");
        var nodes = new NodeTable(List.of(), DAY_NS, 0);
        nodes.onRegistered(row, 1, 1, 0);
        for (long nowNs = SECOND_NS; nowNs < NodeTable.RETRY_NS; nowNs += 10 * SECOND_NS) {
            for (int chunk = 1; chunk <= chunks; chunk++) {
                nodes.comparisons().onUnrepaired(row.id(), new ChunkId(chunk), nowNs);
            }
            nodes.comparisons().onAllChunksCompared(nowNs - 1);
        }
        long dueNs = SECOND_NS + NodeTable.RETRY_NS;
        if (chunks == 1) {
            assertEquals(Set.of(new ChunkId(1)), nodes.comparisons().chunksToCompare(dueNs));
        } else {
            assertEquals(Set.of(row.id()), nodes.comparisons().toCompare(dueNs));
        }
    }

    /** After a power cut the nodes come back one by one. Each comparison walks over all chunks. */
    @Test
    void nodesThatComeBackTogetherAreComparedTogether() {
        var first = NodeRows.of(1, "a");
        var second = NodeRows.of(2, "b");
        var nodes = new NodeTable(List.of(first, second), 100 * SECOND_NS, 0);
        nodes.onRegistered(first, 1, 1, 0);
        nodes.onRegistered(second, 1, 1, 4 * SECOND_NS);
        assertEquals(Set.of(), nodes.comparisons().toCompare(11 * SECOND_NS));
        assertEquals(
                Set.of(first.id(), second.id()), nodes.comparisons().toCompare(15 * SECOND_NS));

        nodes.onRegistered(second, 1, 1, 100 * SECOND_NS);
        assertEquals(
                Set.of(first.id()),
                nodes.comparisons().toCompare(101 * SECOND_NS),
                "it has waited enough");
    }

    @Test
    void aNewLeaderGoesOnWithTheDailyComparison() {
        var row = NodeRows.of(1, "a");
        var old = new NodeTable(List.of(), DAY_NS, 0);
        old.onRegistered(row, 1, 1, 0);
        old.comparisons().onCompared(Set.of(row.id()), 20 * SECOND_NS);
        var stored =
                old.updateRow(row.id(), new FixedClock(30 * SECOND_NS, DAY_NS + 10 * SECOND_NS));
        assertEquals(new NodeRow.Comparison(false, DAY_NS / 1_000_000), stored.comparison());

        var nodes = new NodeTable(List.of(stored), DAY_NS, 0);
        nodes.onResumed(nodes.node(row.id()), stored, 1, 1, new FixedClock(0, DAY_NS + DAY_NS / 2));
        assertEquals(Set.of(), nodes.comparisons().toCompare(DAY_NS / 2 - 1));
        assertEquals(Set.of(row.id()), nodes.comparisons().toCompare(DAY_NS / 2));
        assertFalse(nodes.node(row.id()).mayBeStale());
    }

    @Test
    void aNodeThatWasSilentBeforeOrAfterAFailoverWasAway() {
        var row = NodeRows.of(1, "a");
        var old = new NodeTable(List.of(), SECOND_NS, 0);
        old.onRegistered(row, 1, 1, 0);
        var unresponsive = old.updateRow(row.id(), new FixedClock(3 * SECOND_NS, 0));
        assertTrue(isBehindAfterResuming(unresponsive, 0));
        assertTrue(isBehindAfterResuming(row, 6 * SECOND_NS));
        assertFalse(isBehindAfterResuming(row, 4 * SECOND_NS));
    }

    private static boolean isBehindAfterResuming(NodeRow row, long afterNs) {
        var nodes = new NodeTable(List.of(row), SECOND_NS, 0);
        nodes.onResumed(nodes.node(row.id()), row, 1, 1, new FixedClock(afterNs, 0));
        return nodes.node(row.id()).mayBeStale();
    }

    private record FixedClock(long nanoTime, long wallNs) implements Clock {
        @Override
        public long sinceBootNs() {
            return nanoTime;
        }
    }

    /** The first node sends its heartbeats. Returns what has to be compared at the end. */
    private static Set<NodeId> live(NodeTable nodes, int fromSecond, int toSecond) {
        var node = nodes.all().iterator().next();
        for (int second = fromSecond; second <= toSecond; second++) {
            nodes.onHeartbeat(node, node.report(), second * SECOND_NS);
        }
        return nodes.comparisons().toCompare(toSecond * SECOND_NS);
    }

    private static final class ManualClock implements Clock {
        long nowMs;

        @Override
        public long nanoTime() {
            return nowMs * 1_000_000;
        }

        @Override
        public long sinceBootNs() {
            return nanoTime();
        }

        @Override
        public long wallNs() {
            return nanoTime();
        }
    }

    @Test
    void noNodeIsLostBecauseTheServerStoodStill() {
        var clock = new ManualClock();
        var lost = NodeRows.of(1, "a");
        var nodes = new NodeTable(List.of(lost), SECOND_NS, 0);
        nodes.onRegistered(lost, 1, 1, 0);
        nodes.tick(0);
        clock.nowMs = 600_000;
        nodes.tick(clock.nanoTime());
        assertEquals(Set.of(), nodes.leaving(300_000, clock), "its heartbeats wait to be read");
        for (; clock.nowMs < 900_000; clock.nowMs += 100) {
            nodes.tick(clock.nanoTime());
            assertEquals(Set.of(), nodes.leaving(300_000, clock));
        }
        nodes.tick(clock.nanoTime());
        assertEquals(Set.of(lost.id()), nodes.leaving(300_000, clock));
    }

    @Test
    void chunksLeaveRemovedSilentAndDrainedNodesButNotThoseUnderMaintenance() {
        var clock = new ManualClock();
        var rows =
                List.of(
                        NodeRows.of(1, "a").drainedTo(0),
                        NodeRows.of(2, "b"),
                        NodeRows.of(3, "c").removed(),
                        NodeRows.of(4, "d"));
        var nodes = new NodeTable(rows, HEARTBEAT_NS, 0);
        assertEquals(ids(3, 1), List.copyOf(nodes.leaving(1_000, clock)));
        clock.nowMs = 1_000;
        nodes.update(NodeRows.of(2, "b").maintainedUntil(5_000));
        assertEquals(ids(1, 3, 4), List.copyOf(nodes.leaving(1_000, clock)));
        clock.nowMs = 5_000;
        assertEquals(ids(1, 2, 3, 4), List.copyOf(nodes.leaving(1_000, clock)));
    }

    private static List<NodeId> ids(Integer... numbers) {
        return Stream.of(numbers).map(NodeId::new).toList();
    }
}
