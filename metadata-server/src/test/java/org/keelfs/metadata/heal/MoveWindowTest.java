package org.keelfs.metadata.heal;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;
import org.keelfs.model.ChunkId;
import org.keelfs.model.NodeId;
import org.keelfs.wire.MessageLimits;

final class MoveWindowTest {
    private static final long RATE = 64 << 20;
    private long chunks;
    private final MoveWindow window = new MoveWindow(() -> chunks);

    private int beginSmall(boolean fills) {
        int count = 0;
        for (; window.hasSmallPlace(fills); count++) {
            window.onBegun(new ChunkId(++chunks), true);
        }
        return count;
    }

    private int beginLarge(boolean quiet) {
        int count = 0;
        for (; window.takeLarge(quiet) instanceof ChunkId chunk; count++) {
            window.onBegun(chunk, false);
        }
        return count;
    }

    private void findLarge(int count, boolean fills) {
        for (int i = 0; i < count; i++) {
            window.onLarge(new ChunkId(++chunks), fills);
        }
    }

    @Test
    void smallMovesBeginInBatches() {
        window.resize(4, RATE);
        assertEquals(256, beginSmall(false));
        for (int chunk = 1; chunk <= 64; chunk++) {
            assertFalse(window.wantsBatch());
            window.onEnded(new ChunkId(chunk));
        }
        assertTrue(window.wantsBatch());
        assertEquals(64, beginSmall(false));
    }

    @Test
    void theRateLimitRebalancingAndTheClusterBoundThem() {
        window.resize(4, 1 << 20);
        assertEquals(8, beginSmall(true));
        assertEquals(32 - 8, beginSmall(false), "4 MiB in flight");
        window.resize(1_000, Long.MAX_VALUE);
        assertEquals(MessageLimits.SMALL_MOVES_MAX - 32, beginSmall(false));
    }

    @Test
    void movesToABusyNodeOfAClassLeaveThePlacesToOthers() {
        window.resize(4, RATE);
        findLarge(8, false);
        for (int chunk = 1; chunk <= 7; chunk++) {
            window.onTarget(new ChunkId(chunk), new NodeId(chunk == 7 ? 2 : 1));
        }
        assertEquals(6, beginLarge(false));
        assertTrue(window.waits(new ChunkId(5)) && window.waits(new ChunkId(6)));
        window.onEnded(new ChunkId(1));
        assertEquals(1, beginLarge(false));
        assertTrue(window.contains(new ChunkId(5)));
    }

    @Test
    void largeChunksTakeFewPlacesAndNoneOfTheSmallOnes() {
        window.resize(4, RATE);
        findLarge(16, false);
        assertEquals(0, beginSmall(false), "enough work is known");
        assertEquals(2, beginLarge(true));
        assertEquals(6, beginLarge(false));
        window.onEnded(new ChunkId(1));
        assertEquals(1, beginLarge(false));
        assertTrue(window.waits(new ChunkId(10)));
        assertEquals(256, beginSmall(false));
    }

    @Test
    void rebalancingIsAlwaysQuiet() {
        window.resize(4, RATE);
        findLarge(16, true);
        assertEquals(2, beginLarge(false));
    }

    @Test
    void aFailureIsForgottenAfterItsPause() {
        window.onFailed(new ChunkId(1), 0);
        window.onFailed(new ChunkId(2), 1);
        window.onFailed(new ChunkId(1), 2);
        window.endPauses(MoveWindow.RETRY_NS + 1);
        assertTrue(window.isBusy(new ChunkId(1)));
        assertEquals(1, window.busyCount());
    }

    @Test
    void anOrderInFlightHoldsTheSettledEpochBack() {
        window.onBegun(new ChunkId(++chunks), false);
        window.onBegun(new ChunkId(++chunks), true);
        chunks = 9;
        assertEquals(1, window.settledEpoch());
        window.onEnded(new ChunkId(1));
        assertEquals(2, window.settledEpoch());
        window.onEnded(new ChunkId(2));
        assertEquals(9, window.settledEpoch());
    }
}
