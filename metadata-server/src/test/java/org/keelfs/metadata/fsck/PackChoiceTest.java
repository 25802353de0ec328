package org.keelfs.metadata.fsck;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Collections;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.NodeId;
import org.keelfs.parity.FragmentLabel;
import org.keelfs.register.Digest;
import org.keelfs.register.PackName;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.PackForm;
import org.keelfs.schema.PackRow;

/** A restored row has its replicas on the nodes 1 to 3. */
final class PackChoiceTest {
    private static final long PACKED_IN = 50;
    private static final PackName NAME = FragmentLabel.nameOf(PackedTables.pack(100));
    private static final PackName OTHER = FragmentLabel.nameOf(PackedTables.pack(200));

    private final PackedTables rows = new PackedTables();

    private static Replica empty(int node) {
        return Replica.of(new NodeId(node), Replica.State.VOTES);
    }

    private static Replica holder(int node, long sealed) {
        return new Replica(new NodeId(node), Replica.State.VOTES, sealed, new Digest(1, 1));
    }

    private @Nullable PackName choose(
            List<Replica> replicas, boolean lacksBase, PackName... names) {
        var tombstones =
                Stream.of(names)
                        .map(name -> new PackChoice.PackTombstone(name, PACKED_IN))
                        .toList();
        return PackChoice.choose(rows.chunk(rows.a), replicas, tombstones, lacksBase);
    }

    @Test
    void aMajorityOfTombstonesOutvotesOneNode() {
        assertEquals(NAME, choose(List.of(empty(1), empty(2), empty(3)), false, NAME, OTHER, NAME));
        assertEquals(NAME, choose(List.of(empty(1), empty(2), holder(3, 99)), false, NAME, NAME));
    }

    @Test
    void oneTombstoneCountsOnlyIfNothingElseIsLeft() {
        Replica unresponsive = Replica.of(new NodeId(3), Replica.State.SILENT);
        assertEquals(NAME, choose(List.of(empty(1), empty(2), holder(3, 10)), false, NAME));
        assertNull(choose(List.of(empty(1), empty(2), unresponsive), false, NAME));
        assertNull(choose(List.of(empty(1), empty(2), empty(3)), false, NAME, OTHER));
        List<Replica> whole = List.of(empty(1), holder(2, PACKED_IN), holder(3, PACKED_IN));
        assertNull(choose(whole, false, NAME));
        assertEquals(NAME, choose(whole, true, NAME), "the pack below the replicas is gone");
    }

    @Test
    void replicasThatWereUsedAfterAnEarlierRestoreWin() {
        assertNull(
                choose(
                        List.of(empty(1), holder(2, 99), holder(3, 99), empty(4)),
                        false,
                        NAME,
                        NAME));
    }

    @Test
    void aNameCoversTheKeyAndTheHashesButNoPlace() {
        PackRow pack = PackedTables.pack(100);
        List<Fragment> moved =
                pack.fragments().stream()
                        .map(each -> new Fragment(new ChunkId(7), new NodeId(9), 77, each.sha256()))
                        .toList();
        assertEquals(NAME, FragmentLabel.nameOf(pack.withFragments(moved).withReferences(3)));
        assertNotEquals(
                NAME,
                FragmentLabel.nameOf(pack.withHashes(Collections.nCopies(3, new byte[] {9}))));
        var form =
                new PackForm(ErasureCode.XOR, 258, 256, new byte[] {2}, pack.form().fingerprint());
        assertNotEquals(
                NAME,
                FragmentLabel.nameOf(
                        new PackRow(100, pack.volume(), 20, 3, form, pack.fragments(), 0)));
    }

    @Test
    void aChunkOverAPackIsEmptyOnlyIfItWasNeverSealedOrIsSealedEmpty() {
        List<Replica> nothing = List.of(empty(1), empty(2), empty(3));
        List<Replica> sealed =
                nothing.stream()
                        .map(r -> new Replica(r.node(), r.state(), 30, Digest.EMPTY))
                        .toList();
        assertFalse(ReplicaChoice.isEmptyOverPack(rows.chunk(rows.a), sealed));
        rows.pack(rows.a, 100);
        rows.overlay(rows.a);
        ChunkRow over = rows.chunk(rows.a);
        assertTrue(ReplicaChoice.isEmptyOverPack(over, nothing));
        assertTrue(ReplicaChoice.isEmptyOverPack(over.withOpened(), sealed));
        assertFalse(ReplicaChoice.isEmptyOverPack(over.withOpened(), nothing));
    }
}
