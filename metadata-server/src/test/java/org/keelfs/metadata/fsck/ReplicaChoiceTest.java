package org.keelfs.metadata.fsck;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.register.Digest;
import org.keelfs.schema.ChunkRow;

/** The restored row names the nodes 1, 2 and 3, since epoch 10. */
class ReplicaChoiceTest {
    private static final ChunkRow ROW =
            ChunkRow.created(new ChunkId(1), InodeId.ROOT, 0, 10, new byte[0], set(1, 2, 3), 0);

    private static ReplicaSet set(int... nodes) {
        return new ReplicaSet(Arrays.stream(nodes).mapToObj(NodeId::new).toList());
    }

    private static Replica has(int node, long sealed, long version) {
        return new Replica(
                new NodeId(node), Replica.State.VOTES, sealed, new Digest(version, version));
    }

    private static Replica none(int node) {
        return Replica.of(new NodeId(node), Replica.State.VOTES);
    }

    private static Replica unresponsive(int node) {
        return Replica.of(new NodeId(node), Replica.State.SILENT);
    }

    private static @Nullable ReplicaSet choose(Replica... replicas) {
        return ReplicaChoice.choose(ROW, List.of(replicas), false);
    }

    @Test
    void followsReplicasThatHaveMoved() {
        assertEquals(
                set(3, 4, 5),
                choose(none(1), none(2), has(3, 20, 1), has(4, 20, 1), has(5, 20, 1)));
        assertEquals(
                set(3, 4, 5),
                choose(has(1, 10, 1), none(2), has(3, 20, 2), has(4, 20, 2), has(5, 20, 2)));
        assertEquals(
                set(1, 4, 5),
                choose(unresponsive(1), none(2), none(3), has(4, 20, 1), has(5, 20, 1)));
    }

    @Test
    void aNodeThatLiesDoesNotBecomeAMember() {
        assertEquals(set(1, 2, 3), choose(none(1), has(2, 10, 1), has(3, 10, 1), has(4, 99, 7)));
        assertEquals(
                set(3, 4, 5),
                choose(
                        none(1),
                        none(2),
                        has(3, 20, 1),
                        has(4, 20, 1),
                        has(5, 20, 1),
                        has(6, 99, 7)));
    }

    @Test
    void silenceDecidesNothing() {
        assertNull(choose(none(1), none(2), has(3, 10, 1), unresponsive(4)));
        assertNull(
                choose(
                        none(1),
                        none(2),
                        has(3, 10, 1),
                        has(4, 12, 1),
                        unresponsive(5),
                        unresponsive(6)));
        assertEquals(
                set(1, 2, 3),
                choose(has(1, 10, 1), has(2, 10, 1), unresponsive(3), unresponsive(4)));
    }

    @Test
    void aChunkThatNoNodeHasIsMissingUnlessItWasNeverNeeded() {
        assertNull(choose(none(1), none(2), none(3), has(4, 9, 1), has(5, 9, 1)));
        assertEquals(
                set(1, 2, 3), ReplicaChoice.choose(ROW, List.of(none(1), none(2), none(3)), true));
    }

    @Test
    void aMajorityWithASealAndNoSectorsHasAnEmptyChunk() {
        assertEquals(set(1, 2, 3), choose(has(1, 10, 0), has(2, 10, 0), none(3)));
        assertEquals(
                set(3, 4, 5),
                choose(none(1), none(2), has(3, 20, 0), has(4, 20, 0), has(5, 20, 0)));
        assertNull(choose(has(1, 10, 0), none(2), none(3)));
    }

    @Test
    void aSetThatHasShrunkLosesItsTombstones() {
        assertEquals(set(2), choose(none(1), has(2, 20, 1), none(3)));
        assertEquals(set(1, 2, 3), choose(none(1), has(2, 10, 1), none(3)));
    }

    @Test
    void anUnknownChunkIsEmptyOnlyUnderAHoldAndWithoutTombstones() {
        List<Replica> members = List.of(none(1), none(2), unresponsive(3));
        assertTrue(ReplicaChoice.wasNeverWritten(ROW, true, members, _ -> true));
        assertFalse(ReplicaChoice.wasNeverWritten(ROW, false, members, _ -> true));
        assertFalse(ReplicaChoice.wasNeverWritten(ROW, true, members, node -> node.value() != 2));
    }

    @Test
    void aStaleReplicaAndATombstoneAreNoMajority() {
        List<Replica> found =
                List.of(has(1, 10, 1), none(2), Replica.of(new NodeId(3), Replica.State.REMOVED));
        assertEquals(set(1, 3), ReplicaChoice.unlessEntombed(ROW.replicas(), found, _ -> false));
        assertEquals(set(1, 2, 3), ReplicaChoice.unlessEntombed(ROW.replicas(), found, _ -> true));
        assertNull(
                ReplicaChoice.unlessEntombed(
                        ROW.replicas(), List.of(has(1, 10, 1), none(2), none(3)), _ -> false));
    }
}
