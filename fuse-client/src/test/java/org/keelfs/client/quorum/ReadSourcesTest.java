package org.keelfs.client.quorum;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.model.SectorRun;
import org.keelfs.register.RegisterReply;
import org.keelfs.register.RegisterRequest;
import org.keelfs.wire.SectorOutcome;

/**
 * A sequential reader with read-ahead, in simulated time. Node 1 is near, and the nodes 2 and 3 are
 * far.
 */
class ReadSourcesTest {
    private static final long MS = 1_000_000;
    private static final QuorumConfig CONFIG = QuorumConfig.of(64 << 20, 60_000);
    private static final NodeId NEAR = new NodeId(1);
    private static final List<NodeId> NODES = List.of(NEAR, new NodeId(2), new NodeId(3));
    private static final SectorOutcome VALUES =
            new SectorOutcome.Replied(new RegisterReply.Values(List.of()));

    private final ReadSources sources =
            new ReadSources(
                    node -> node.equals(NEAR) ? Distance.RACK : Distance.OTHER, _ -> false, CONFIG);
    private final Map<NodeId, Long> nodeFreeNs = new HashMap<>();
    private final Map<NodeId, Long> suspectUntilNs = new HashMap<>();
    private long lineFreeNs;
    private long nowNs;
    private int issued;

    /** A read waits for its node, and then for the client's line. */
    private record SimulatedRead(
            int number, NodeId node, long sentNs, long dueNs, boolean isOnLine) {}

    private static RegisterRequest.Read mib(int number) {
        return new RegisterRequest.Read(new ChunkId(number + 1), 1, new SectorRun(0, 256));
    }

    private boolean isSuspect(NodeId node) {
        return suspectUntilNs.getOrDefault(node, 0L) > nowNs;
    }

    private NodeId first(List<NodeId> nodes, int turn) {
        return sources.order(nodes, turn, this::isSuspect, nowNs).getFirst();
    }

    /**
     * Reads 1,000 MiB. The times are those for one MiB. Returns the MiB that came from far nodes.
     */
    private int farMib(int aheadMib, long nearMs, long farMs, long lineMs) {
        var events =
                new PriorityQueue<SimulatedRead>(Comparator.comparingLong(SimulatedRead::dueNs));
        var unanswered = new TreeSet<Integer>();
        int far = 0;
        for (int end = issued + 1_000; issued < end || !events.isEmpty(); ) {
            if (issued < end && (unanswered.isEmpty() || issued < unanswered.first() + aheadMib)) {
                NodeId node = first(NODES, issued);
                far += node.equals(NEAR) ? 0 : 1;
                long dueNs =
                        Math.max(nowNs, nodeFreeNs.getOrDefault(node, 0L))
                                + (node.equals(NEAR) ? nearMs : farMs) * MS;
                nodeFreeNs.put(node, dueNs);
                sources.onSent(node, mib(issued), nowNs);
                unanswered.add(issued);
                events.add(new SimulatedRead(issued++, node, nowNs, dueNs, false));
                continue;
            }
            SimulatedRead read = events.remove();
            nowNs = read.dueNs;
            if (read.isOnLine) {
                sources.onSettled(read.node, mib(read.number), VALUES, nowNs);
                unanswered.remove(read.number);
                if (nowNs - read.sentNs > CONFIG.lateMs() * MS) {
                    suspectUntilNs.put(read.node, nowNs + 3_000 * MS);
                }
            } else {
                lineFreeNs = Math.max(nowNs, lineFreeNs) + lineMs * MS;
                events.add(
                        new SimulatedRead(read.number, read.node, read.sentNs, lineFreeNs, true));
            }
        }
        return far;
    }

    private static void assertBetween(int least, int most, int far) {
        assertTrue(far >= least && far <= most, far + " of 1000 MiB came from far nodes");
    }

    @Test
    void aDeepReadAheadStaysNear() {
        assertEquals(0, farMib(32, 2, 2, 1));
    }

    /** Each answer is late: at 1 Gbit/s because of the read-ahead, then at 100 and 10 Mbit/s. */
    @Test
    void aSlowLineIsNoReasonToLeaveTheRack() {
        assertBetween(0, 40, farMib(32, 2, 2, 8));
        assertBetween(0, 40, farMib(8, 2, 2, 84));
        assertBetween(0, 40, farMib(8, 2, 2, 840));
    }

    @Test
    void nodesThatAreAllSlowAreNoReasonEither() {
        assertBetween(0, 40, farMib(8, 40, 40, 1));
    }

    @Test
    void aBusyNodeIsAvoidedUntilItIsWellAgain() {
        assertBetween(950, 1_000, farMib(8, 60, 2, 1));
        nowNs += 60_000 * MS;
        // The other reads go far until the first one has measured the node again.
        assertBetween(0, 7, farMib(8, 2, 2, 1));
    }

    @Test
    void aBusyNodeIsAvoidedAlthoughItIsNeverLate() {
        assertBetween(950, 1_000, farMib(1, 60, 2, 1));
    }

    @Test
    void aNodeThatStandsStillIsAvoidedOnlyMeanwhile() {
        assertEquals(0, farMib(8, 2, 2, 1));
        sources.onSent(NEAR, mib(0), nowNs);
        nowNs += 500 * MS;
        suspectUntilNs.put(NEAR, nowNs + 3_000 * MS);
        assertEquals(NEAR, sources.order(NODES, 0, this::isSuspect, nowNs).getLast());
        sources.onSettled(NEAR, mib(0), VALUES, nowNs);
        assertBetween(0, 40, farMib(8, 2, 2, 1));
    }

    @Test
    void aNodeThatHasFailedIsLast() {
        sources.onSent(NEAR, mib(0), nowNs);
        sources.onSettled(NEAR, mib(0), null, nowNs);
        assertEquals(NEAR, sources.order(NODES, 0, NEAR::equals, nowNs).getLast());
    }

    @Test
    void amongEqualsUnansweredBytesComeBeforeTheTurn() {
        List<NodeId> far = NODES.subList(1, 3);
        sources.onSent(far.getFirst(), mib(0), nowNs);
        assertEquals(far.getLast(), first(far, 0));
        sources.onSettled(far.getFirst(), mib(0), VALUES, nowNs);
        assertEquals(far, List.of(first(far, 0), first(far, 1)));
    }

    @Test
    void anHddComesLastWithinTheRackButBeforeOtherRacks() {
        List<NodeId> nodes = List.of(new NodeId(1), new NodeId(2), new NodeId(3), new NodeId(4));
        List<Distance> distances =
                List.of(Distance.HOST, Distance.RACK, Distance.OTHER, Distance.OTHER);
        var mixed =
                new ReadSources(
                        node -> distances.get(node.value() - 1),
                        node -> node.value() % 2 == 1,
                        CONFIG);
        assertEquals(
                List.of(2, 1, 4, 3),
                mixed.order(nodes, 0, _ -> false, 0).stream().map(NodeId::value).toList());
    }
}
