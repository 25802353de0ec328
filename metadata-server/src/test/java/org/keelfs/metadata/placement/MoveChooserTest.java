package org.keelfs.metadata.placement;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;

/** Which replica moves where. */
class MoveChooserTest {
    private static final long ROOM = 1L << 40;

    private final List<Candidate> nodes = new ArrayList<>();
    private final Set<NodeId> leaving = new LinkedHashSet<>();
    private final Map<NodeId, NodeId> replacements = new HashMap<>();

    private void add(String rack, String hostname, boolean alive) {
        nodes.add(
                new Candidate(
                        new NodeId(nodes.size() + 1),
                        "node" + (nodes.size() + 1),
                        rack,
                        hostname,
                        ROOM,
                        0,
                        0,
                        alive));
    }

    private static ReplicaSet set(int... numbers) {
        return new ReplicaSet(IntStream.of(numbers).mapToObj(NodeId::new).toList());
    }

    private MoveChooser chooser() {
        var usable = nodes.stream().filter(node -> !leaving.contains(node.node())).toList();
        return new MoveChooser(nodes, usable, leaving, replacements);
    }

    /** The set after all moves that make it better. */
    private ReplicaSet settled(ReplicaSet replicas, long seed) {
        MoveChooser chooser = chooser();
        ReplicaSet now = replicas;
        for (int moves = 0; chooser.urgency(now) < MoveChooser.NONE; moves++) {
            assertTrue(moves < replicas.size(), "moves to and fro: " + now);
            MoveChooser.Move move = chooser.choose(now, seed);
            assertNotNull(move, now.toString());
            var next = new ArrayList<>(now.nodes());
            next.set(next.indexOf(move.out()), move.target());
            now = new ReplicaSet(next);
        }
        return now;
    }

    @Test
    void fewestLivingReplicasFirstThenDrainingThenRacksThenHosts() {
        add("a", "m1", false);
        add("b", "m2", false);
        add("c", "m3", true);
        add("c", "m3", true);
        add("d", "m4", true);
        add("d", "m5", true);
        leaving.add(new NodeId(1));
        leaving.add(new NodeId(6));
        MoveChooser chooser = chooser();
        assertEquals(1, chooser.urgency(set(1, 2, 3)));
        assertEquals(2, chooser.urgency(set(1, 3, 5)));
        assertEquals(3, chooser.urgency(set(3, 5, 6)), "it drains, and is alive");
        assertEquals(MoveChooser.NONE, chooser.urgency(set(2, 3, 5)));
        assertEquals(new NodeId(1), chooser.choose(set(1, 5, 6), 1).out(), "lost before draining");
    }

    /** Another store of node3, in a rack of its own and with an empty disk. */
    private void addStoreOfNode3() {
        int id = nodes.size() + 1;
        nodes.add(new Candidate(new NodeId(id), "node3", "invented" + id, "", ROOM, ROOM, 0, true));
    }

    private void addHalfFullNodes(int count) {
        for (int id = 1; id <= count; id++) {
            nodes.add(new Candidate(new NodeId(id), "node" + id, "a", "", ROOM / 2, ROOM, 0, true));
        }
    }

    @Test
    void aFurtherStoreOnlyTakesTheReplicaOfItsOwnCertificate() {
        addHalfFullNodes(3);
        addStoreOfNode3();
        for (int seed = 0; seed < 20; seed++) {
            assertEquals(set(1, 2, 4), settled(set(1, 2, 3), seed));
        }
        leaving.add(new NodeId(1));
        replacements.put(new NodeId(1), new NodeId(4));
        assertNull(chooser().choose(set(1, 2, 3), 1));
    }

    @Test
    void replicasThatShareACertificateAreSeparated() {
        addHalfFullNodes(3);
        addStoreOfNode3();
        assertEquals(MoveChooser.HOST, chooser().urgency(set(1, 3, 4)));
        assertEquals(set(1, 2, 4), settled(set(1, 3, 4), 1));
    }

    @Test
    void aThirdRackGetsAReplicaOfEachChunk() {
        add("a", "", true);
        add("a", "", true);
        add("b", "", true);
        add("b", "", true);
        assertEquals(MoveChooser.NONE, chooser().urgency(set(1, 2, 3)), "two racks are all");
        add("c", "", true);
        for (int seed = 0; seed < 20; seed++) {
            assertEquals(MoveChooser.RACK, chooser().urgency(set(1, 2, 3)));
            ReplicaSet settled = settled(set(1, 2, 3), seed);
            assertTrue(settled.contains(new NodeId(5)) && settled.contains(new NodeId(3)));
        }
    }

    @Test
    void aHostHasOneReplicaWhereThereAreEnough() {
        add("a", "m1", true);
        add("a", "m1", true);
        add("a", "m2", true);
        assertEquals(MoveChooser.NONE, chooser().urgency(set(1, 2, 3)));
        add("a", "m3", true);
        assertEquals(MoveChooser.HOST, chooser().urgency(set(1, 2, 3)));
        assertTrue(settled(set(1, 2, 3), 5).contains(new NodeId(4)));
    }

    @Test
    void theRackOfALostNodeIsFreeForItsReplica() {
        add("a", "", true);
        add("b", "", true);
        add("c", "", false);
        add("a", "", true);
        add("c", "", true);
        leaving.add(new NodeId(3));
        for (int seed = 0; seed < 20; seed++) {
            assertEquals(set(1, 2, 5), settled(set(1, 2, 3), seed));
        }
    }

    @Test
    void aRackWhoseNodesAreSilentOrFullIsNoReasonToMove() {
        add("a", "", true);
        add("a", "", true);
        add("b", "", true);
        add("c", "", false);
        nodes.add(new Candidate(new NodeId(5), "node5", "d", "", 1 << 20, 0, 0, true));
        assertEquals(MoveChooser.NONE, chooser().urgency(set(1, 2, 3)));
        leaving.add(new NodeId(1));
        assertNull(chooser().choose(set(1, 2, 3), 1));
    }

    @Test
    void theReplacementGetsTheChunksThatItDoesNotHave() {
        for (int i = 0; i < 6; i++) {
            add("r" + i, "", true);
        }
        leaving.add(new NodeId(1));
        replacements.put(new NodeId(1), new NodeId(6));
        for (int seed = 0; seed < 20; seed++) {
            assertEquals(set(6, 2, 3), settled(set(1, 2, 3), seed));
            assertTrue(settled(set(1, 2, 6), seed).contains(new NodeId(6)));
        }
    }

    /**
     * Three racks with a node each are 60 % full. Then each gets an empty one; the last is small.
     */
    @Test
    void emptyNodesGetTheirShareWithinTheirRacks() {
        int[] sizes = {1_000, 1_000, 1_000, 1_000, 1_000, 400};
        int[] used = {600, 600, 600, 0, 0, 0};
        var chunks = new ArrayList<ReplicaSet>(Collections.nCopies(600, set(1, 2, 3)));
        int moves = 0;
        boolean moved = true;
        while (moved) {
            moved = false;
            for (int i = 0; i < chunks.size(); i++) {
                nodes.clear();
                for (int n = 0; n < sizes.length; n++) {
                    long free = (sizes[n] - used[n]) * Candidate.FREE_BYTES_MIN;
                    long total = sizes[n] * Candidate.FREE_BYTES_MIN;
                    var id = new NodeId(n + 1);
                    nodes.add(
                            new Candidate(
                                    id,
                                    "node" + id.value(),
                                    "r" + n % 3,
                                    "",
                                    free,
                                    total,
                                    0,
                                    true));
                }
                ReplicaSet now = chunks.get(i);
                if (chooser().urgency(now) == MoveChooser.FILL) {
                    MoveChooser.Move move = chooser().choose(now, i);
                    var next = new ArrayList<>(now.nodes());
                    next.set(next.indexOf(move.out()), move.target());
                    chunks.set(i, new ReplicaSet(next));
                    used[move.out().value() - 1]--;
                    used[move.target().value() - 1]++;
                    moved = true;
                    moves++;
                }
                assertEquals(
                        3,
                        chunks.get(i).nodes().stream().map(n -> n.value() % 3).distinct().count());
            }
        }
        for (int rack = 0; rack < 3; rack++) {
            double one = (double) used[rack] / sizes[rack];
            double other = (double) used[rack + 3] / sizes[rack + 3];
            assertTrue(Math.abs(one - other) <= 0.051, Arrays.toString(used));
        }
        assertTrue(moves < 800, "moves to and fro: " + moves);
    }
}
