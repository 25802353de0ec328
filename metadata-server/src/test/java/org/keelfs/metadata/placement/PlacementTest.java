package org.keelfs.metadata.placement;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.NodeId;

class PlacementTest {
    private static final long ROOM = 1L << 40;

    private static Candidate node(int id, String rack, long freeBytes, long load, boolean alive) {
        return new Candidate(new NodeId(id), "node" + id, rack, "", freeBytes, 0, load, alive);
    }

    private static Candidate disk(int id, String rack, String hostname) {
        return new Candidate(new NodeId(id), "node" + id, rack, hostname, ROOM, 0, 0, true);
    }

    private static Candidate node(int id, String rack) {
        return node(id, rack, ROOM, 0, true);
    }

    private static Errno refused(List<Candidate> nodes, int replicas) {
        return assertThrows(FsException.class, () -> Placement.choose(nodes, Set.of(), replicas, 1))
                .errno();
    }

    @Test
    void replicasGoToDifferentRacks() {
        List<Candidate> nodes = new ArrayList<>();
        for (int i = 0; i < 12; i++) {
            nodes.add(node(i + 1, "r" + i % 4));
        }
        for (long seed = 0; seed < 200; seed++) {
            var racks = new HashSet<String>();
            for (NodeId id : Placement.choose(nodes, Set.of(), 3, seed).nodes()) {
                racks.add(nodes.get(id.value() - 1).rack());
            }
            assertEquals(3, racks.size(), "seed " + seed);
        }
    }

    /** Otherwise the chunk would have one living replica, and no write to it could end. */
    @Test
    void aChunkIsRefusedWhenTheLivingNodesAreFull() {
        var nodes =
                List.of(
                        node(1, "a", ROOM, 0, true),
                        node(2, "b", 0, 0, true),
                        node(3, "c", 0, 0, true),
                        node(4, "d", ROOM, 0, false),
                        node(5, "e", ROOM, 0, false));
        assertEquals(Errno.ENOSPC, refused(nodes, 3));
    }

    @Test
    void fewerRacksThanReplicasAreUsedEvenly() {
        var nodes = List.of(node(1, "a"), node(2, "a"), node(3, "a"), node(4, "b"));
        for (long seed = 0; seed < 50; seed++) {
            assertTrue(Placement.choose(nodes, Set.of(), 3, seed).contains(new NodeId(4)));
        }
    }

    @Test
    void replicasGoToDifferentHostsButRacksCountFirst() {
        var nodes =
                List.of(
                        disk(1, "a", "m1"),
                        disk(2, "a", "m1"),
                        disk(3, "a", "m2"),
                        disk(4, "b", "m3"),
                        disk(5, "b", "m3"));
        for (long seed = 0; seed < 200; seed++) {
            var hosts = new HashSet<String>();
            var racks = new HashSet<String>();
            for (NodeId id : Placement.choose(nodes, Set.of(), 3, seed).nodes()) {
                hosts.add(nodes.get(id.value() - 1).hostname());
                racks.add(nodes.get(id.value() - 1).rack());
            }
            assertEquals(3, hosts.size(), "seed " + seed);
            assertEquals(2, racks.size(), "seed " + seed);
        }
    }

    @Test
    void nodesOfOneHostAreUsedIfThereAreTooFewHosts() {
        var nodes = List.of(disk(1, "a", "m"), disk(2, "a", "m"), disk(3, "a", "m"));
        assertEquals(3, Placement.choose(nodes, Set.of(), 3, 1).size());
    }

    @Test
    void oneMoreReplicaGoesToTheRackAndHostWithTheFewest() {
        var staying = List.of(disk(1, "a", "m1"), disk(2, "b", "m2"));
        var nodes = new ArrayList<>(staying);
        assertNull(Placement.another(nodes, staying, 1));
        nodes.add(disk(3, "a", "m1"));
        assertEquals(3, Placement.another(nodes, staying, 1).node().value());
        nodes.add(disk(4, "b", "m4"));
        assertEquals(4, Placement.another(nodes, staying, 1).node().value());
        nodes.add(disk(5, "c", "m1"));
        assertEquals(5, Placement.another(nodes, staying, 1).node().value());
    }

    @Test
    void theSameSeedGivesTheSameSet() {
        var nodes = List.of(node(1, "a"), node(2, "b"), node(3, "c"), node(4, "d"), node(5, "e"));
        assertEquals(
                Placement.choose(nodes, Set.of(), 3, 77), Placement.choose(nodes, Set.of(), 3, 77));
    }

    @Test
    void spaceAndLoadSteerTheChoice() {
        var nodes =
                List.of(
                        node(1, "a", ROOM, 0, true),
                        node(2, "b", ROOM / 10, 0, true),
                        node(3, "c", ROOM, 9, true));
        int[] chosen = new int[4];
        for (long seed = 0; seed < 2000; seed++) {
            chosen[Placement.choose(nodes, Set.of(), 1, seed).nodes().get(0).value()]++;
        }
        assertTrue(chosen[1] > 1400, "much room, no load: " + chosen[1]);
        assertTrue(chosen[2] > 50 && chosen[3] > 50, chosen[2] + " and " + chosen[3]);
    }

    @Test
    void aDeadNodeIsTakenOnlyAsAMinority() {
        var oneDead = List.of(node(1, "a"), node(2, "b"), node(3, "c", ROOM, 0, false));
        assertEquals(3, Placement.choose(oneDead, Set.of(), 3, 1).size());
        var spare = List.of(node(1, "a"), node(2, "a"), node(3, "b", ROOM, 0, false), node(4, "a"));
        assertTrue(!Placement.choose(spare, Set.of(), 3, 1).contains(new NodeId(3)));
        var twoDead =
                List.of(node(1, "a"), node(2, "b", ROOM, 0, false), node(3, "c", ROOM, 0, false));
        assertEquals(Errno.EAGAIN, refused(twoDead, 3));
    }

    @Test
    void tooFewNodesAndFullNodesAreDifferentErrors() {
        assertEquals(Errno.EIO, refused(List.of(node(1, "a"), node(2, "b")), 3));
        var full = List.of(node(1, "a"), node(2, "b"), node(3, "c", 1 << 20, 0, true));
        assertEquals(Errno.ENOSPC, refused(full, 3));
    }
}
