package org.keelfs.metadata.placement;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.NodeId;
import org.keelfs.schema.Fragment;
import org.keelfs.schema.PackForm;
import org.keelfs.schema.PackRow;

/** Which fragment is rebuilt where. */
class FragmentChooserTest {
    private final List<Candidate> nodes = new ArrayList<>();
    private final Set<NodeId> leaving = new LinkedHashSet<>();
    private final Map<NodeId, NodeId> replacements = new HashMap<>();
    private final Set<ChunkId> bad = new HashSet<>();

    /** Each node as rack and host, such as "a1". A third letter makes it dead. */
    private void add(String... places) {
        for (String place : places) {
            nodes.add(
                    new Candidate(
                            new NodeId(nodes.size() + 1),
                            "node" + (nodes.size() + 1),
                            place.substring(0, 1),
                            place.substring(0, 2),
                            1L << 40,
                            0,
                            0,
                            place.length() == 2));
        }
    }

    /** A fragment has the id of its node. */
    static PackRow pack(long id, ErasureCode code, List<NodeId> holders) {
        var fragments =
                holders.stream()
                        .map(node -> new Fragment(new ChunkId(node.value()), node, 1, new byte[0]))
                        .toList();
        return new PackRow(
                id, 1, 1, 3, new PackForm(code, 2, 0, new byte[0], new byte[0]), fragments, 1);
    }

    private FragmentChooser.@Nullable FragmentMove choose(String code, int... holders) {
        var usable = nodes.stream().filter(node -> !leaving.contains(node.node())).toList();
        return new FragmentChooser(nodes, usable, leaving, replacements, bad::contains)
                .choose(
                        pack(
                                99,
                                ErasureCode.parse(code),
                                IntStream.of(holders).mapToObj(NodeId::new).toList()));
    }

    private static void assertMove(
            int index, int target, FragmentChooser.@Nullable FragmentMove move) {
        assertNotNull(move);
        assertEquals(index, move.index());
        assertEquals(new NodeId(target), move.target());
    }

    private void addStore(String name, String place) {
        nodes.add(
                new Candidate(
                        new NodeId(nodes.size() + 1), name, place, place, 1L << 40, 0, 0, true));
    }

    @Test
    void eachReplacedDiskGetsTheFragmentOfItsOwnCertificate() {
        add("a1-", "b1-", "c1", "d1");
        addStore("node2", "b");
        leaving.addAll(List.of(new NodeId(1), new NodeId(2)));
        assertMove(1, 5, choose("2+2", 1, 2, 3, 4));
    }

    @Test
    void fragmentsThatShareACertificateAreSeparated() {
        add("a1", "b1", "c1");
        addStore("node2", "invented");
        assertMove(1, 3, choose("xor", 1, 2, 4));
    }

    @Test
    void theFewestFragmentsAboveKComeFirst() {
        add("a1-", "b1", "c1", "d1", "e1", "f1", "g1");
        assertNull(choose("xor", 1, 2, 3), "a silent node may come back");
        leaving.addAll(List.of(new NodeId(1), new NodeId(6)));
        int none = choose("4+1", 1, 2, 3, 4, 5).urgency();
        int one = choose("2+2", 1, 2, 3, 4).urgency();
        int two = choose("2+2", 6, 2, 3, 4).urgency();
        assertTrue(none < one && one < two && two < MoveChooser.RACK);
        assertEquals(3, choose("2+2", 6, 2, 3, 1).index(), "lost before draining");
    }

    @Test
    void aBadFragmentStaysOnItsNode() {
        add("a1", "b1", "c1");
        bad.add(new ChunkId(2));
        assertMove(1, 2, choose("xor", 1, 2, 3));
        add("d1", "e1");
        assertMove(1, 2, choose("xor", 1, 2, 3));
    }

    @Test
    void aRebuildThatCannotBeginSaysWhy() {
        add("a1-", "b1-", "c1", "d1");
        leaving.add(new NodeId(1));
        assertEquals(
                "a node with another fragment of pack 99 has to come back",
                choose("xor", 1, 2, 3).needs());
        assertEquals(
                "one more storage node with free space is needed for parity 2+1",
                choose("xor", 1, 3, 4).needs());
    }

    @Test
    void onlyALostFragmentGoesToAFullHostAndLeavesItLater() {
        add("a1-", "a2", "a3", "a3", "a4");
        leaving.addAll(List.of(new NodeId(1), new NodeId(5)));
        assertNull(choose("xor", 5, 2, 3).target());
        assertMove(0, 4, choose("xor", 1, 2, 3));
        assertNull(choose("xor", 4, 2, 3));
        leaving.remove(new NodeId(5));
        assertMove(0, 5, choose("xor", 4, 2, 3));
    }

    @Test
    void aRackGivesUpFragmentsUntilItsLossIsSurvived() {
        add("a1", "a2", "a3", "a4", "b1", "c1");
        assertNull(choose("4+2", 1, 2, 3, 4, 5, 6));
        add("b2");
        assertMove(0, 7, choose("4+2", 1, 2, 3, 4, 5, 6));
        assertNull(choose("4+2", 7, 2, 3, 4, 5, 6));
        add("c2", "d1");
        assertNull(choose("4+2", 7, 8, 3, 4, 5, 6));
    }

    @Test
    void theReplacementGetsTheFragment() {
        add("a1", "b1", "c1", "d1", "e1", "a2", "f1");
        leaving.add(new NodeId(1));
        for (int by = 4; by <= 7; by++) {
            replacements.put(new NodeId(1), new NodeId(by));
            assertMove(0, by, choose("xor", 1, 2, 3));
        }
    }
}
