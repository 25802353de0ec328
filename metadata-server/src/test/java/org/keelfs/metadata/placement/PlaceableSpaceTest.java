package org.keelfs.metadata.placement;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.keelfs.base.Errno;
import org.keelfs.base.FsException;
import org.keelfs.model.NodeId;

/** The promised space is what {@link Placement} then places. */
final class PlaceableSpaceTest {
    private static final long CHUNK_BYTES = 8 << 20;

    /** Each word is a node: its rack, its GiB, and "-" if it is dead or "!" if it is draining. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "a1 b9 c9",
                "a4 b4 c4 c4",
                "a1 b4 b4 c4 c4",
                "a4 a4 a4 a4",
                "a1 b2 c4 d9",
                "a1- b4 c9",
                "a4! b4 c4",
                "a4! b4 c4 d4",
                "a0 b4 c4"
            })
    void isWhatFits(String cluster) {
        var nodes = new ArrayList<Candidate>();
        Set<NodeId> draining = cluster.contains("!") ? Set.of(new NodeId(1)) : Set.of();
        for (String word : cluster.split(" ", -1)) {
            long bytes = (long) (word.charAt(1) - '0') << 30;
            var id = new NodeId(nodes.size() + 1);
            nodes.add(
                    new Candidate(
                            id,
                            "node" + id.value(),
                            word.substring(0, 1),
                            "",
                            bytes,
                            bytes,
                            0,
                            !word.endsWith("-")));
        }
        long promised = PlaceableSpace.bytes(nodes, draining, 3);
        long placed = fill(nodes, draining);
        // Placement is random, so disks of very different sizes do not fill up at the same moment.
        assertEquals((double) placed, (double) promised, 0.1 * placed);
        assertEquals(0, PlaceableSpace.bytes(nodes, draining, 3));
    }

    private static long fill(List<Candidate> nodes, Set<NodeId> draining) {
        for (long chunks = 0; ; chunks++) {
            try {
                var set = Placement.choose(nodes, draining, 3, chunks);
                nodes.replaceAll(c -> c.alive() && set.contains(c.node()) ? withChunk(c) : c);
            } catch (FsException e) {
                assertEquals(Errno.ENOSPC, e.errno());
                return chunks * CHUNK_BYTES;
            }
        }
    }

    private static Candidate withChunk(Candidate c) {
        return new Candidate(
                c.node(),
                c.name(),
                c.rack(),
                "",
                c.freeBytes() - CHUNK_BYTES,
                c.totalBytes(),
                0,
                true);
    }
}
