package org.keelfs.node.heal;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;
import org.keelfs.register.StampRun;

class ReplicaCopyTest {
    private static StampRun written(int first, int count) {
        return new StampRun(new SectorRun(first, count), new Timestamp(1, first + 1, 1), false);
    }

    private static List<SectorRun> parts(StampRun... wanted) {
        return ReplicaCopy.parts(List.of(wanted));
    }

    @Test
    void aLongRunComesInSteps() {
        assertEquals(
                List.of(new SectorRun(5, 128), new SectorRun(133, 128), new SectorRun(261, 44)),
                parts(written(5, 300)));
    }

    @Test
    void neighboursComeTogetherAndOthersDoNot() {
        assertEquals(
                List.of(new SectorRun(0, 11), new SectorRun(900, 1)),
                parts(written(0, 2), written(10, 1), written(900, 1)));
    }

    @Test
    void holesAreNotAskedFor() {
        var hole = new StampRun(new SectorRun(0, 100), new Timestamp(1, 1, 1), true);
        assertEquals(List.of(new SectorRun(100, 1)), parts(hole, written(100, 1)));
        assertEquals(List.of(), parts(hole));
    }

    /** A chunk of 64 MiB of which each second sector was written by itself. */
    @Test
    void aChunkInShortRunsNeedsFewRequests() {
        List<StampRun> wanted = IntStream.range(0, 8_192).mapToObj(i -> written(2 * i, 1)).toList();
        List<SectorRun> parts = ReplicaCopy.parts(wanted);
        assertTrue(parts.size() <= 130, parts.size() + " requests");
        for (StampRun stamp : wanted) {
            assertEquals(1, parts.stream().filter(p -> p.contains(stamp.run())).count());
        }
    }

    @Test
    void aChunkIsSmallByItsWrittenSectorsWhereverTheyAre() {
        var hole = new StampRun(new SectorRun(0, 9_000), new Timestamp(1, 1, 1), true);
        assertTrue(ReplicaCopy.isSmall(List.of(hole, written(16_000, 31))));
        assertFalse(ReplicaCopy.isSmall(List.of(written(0, 16), written(100, 17))));
    }
}
