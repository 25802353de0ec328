package org.keelfs.schema;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Collections;
import org.junit.jupiter.api.Test;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ErasureCode;
import org.keelfs.model.NodeId;

final class PackTotalsTest {
    @Test
    void theSavingsOfDeduplicationAndCompressionAreCountedInReplicaSectors() {
        // 256 sectors are compressed to 64, and two chunks of three replicas share them.
        var form =
                new PackForm(
                        ErasureCode.parse("xor"),
                        64 + PackForm.INDEX_SECTORS,
                        256,
                        new byte[0],
                        new byte[0]);
        PackRow pack =
                new PackRow(
                        1,
                        1,
                        1,
                        3,
                        form,
                        Collections.nCopies(
                                3, new Fragment(new ChunkId(2), new NodeId(1), 1, new byte[32])),
                        2);
        PackTotals totals = PackTotals.ZERO.plus(pack, 1);
        assertEquals(new PackTotals(1, 512, 1536, 3 * 34, 3 * 256, 3 * 192), totals);
        assertEquals(PackTotals.ZERO, totals.plus(pack, -1));
        assertEquals(PackTotals.ZERO, totals.plus(totals, -1));
    }
}
