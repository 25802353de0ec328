package org.keelfs.client.quorum;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;
import org.keelfs.model.ChunkId;

final class BegunSealsTest {
    private final BegunSeals seals = new BegunSeals();

    @Test
    void aLateLayoutAllowsNoSecondSeal() {
        var chunk = new ChunkId(1);
        assertTrue(seals.tryBegin(chunk, 7));
        assertFalse(seals.tryBegin(chunk, 6));
        seals.onAccepted(chunk, 6);
        assertFalse(seals.tryBegin(chunk, 7));
        assertTrue(seals.tryBegin(chunk, 8));
        assertTrue(seals.tryBegin(new ChunkId(2), 5));
    }

    @Test
    void aFullTableIsReplacedByItsHighestEpoch() {
        long last = BegunSeals.CHUNKS_MAX + 1;
        for (long each = 1; each <= last; each++) {
            assertTrue(seals.tryBegin(new ChunkId(each), each));
        }
        assertFalse(seals.tryBegin(new ChunkId(1), 1));
        assertFalse(seals.tryBegin(new ChunkId(1), last));
        assertTrue(seals.tryBegin(new ChunkId(1), last + 1));
    }
}
