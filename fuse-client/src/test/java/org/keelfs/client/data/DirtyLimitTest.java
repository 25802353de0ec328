package org.keelfs.client.data;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The limit of dirty bytes, with a clock and a line that the test plays. */
@Timeout(10)
class DirtyLimitTest {
    private static final long MIB = 1 << 20;
    private static final long TICK_NS = 250_000_000;

    private long nowNs;
    private long dirty;
    private long idleNs = Long.MAX_VALUE;
    private final DirtyLimit limit =
            new DirtyLimit(
                    new DataConfig(1 << 20, 64 * MIB, 2 * MIB, 4 * MIB, 1, 1, 1),
                    () -> dirty,
                    () -> idleNs,
                    () -> nowNs);

    private boolean stops(long bytes) {
        dirty = bytes;
        return limit.isReached();
    }

    @Test
    void aFastLineGetsTheWholeBufferInFiveRoundTrips() {
        for (long bytes = 2 * MIB; bytes < 64 * MIB; bytes *= 2) {
            assertTrue(stops(bytes));
            limit.onStored(bytes);
            nowNs += TICK_NS;
            limit.onTick();
        }
        assertFalse(stops(64 * MIB));
    }

    @Test
    void aLineThatBecomesNarrowGetsWhatItStoresInSomeSeconds() {
        limit.onStored(64 * MIB);
        idleNs = 0;
        dirty = MIB;
        for (int i = 0; i < 120; i++) {
            limit.onStored(MIB / 4); // 1 MiB a second
            nowNs += TICK_NS;
            limit.onTick();
        }
        assertFalse(stops(3 * MIB));
        assertTrue(stops(5 * MIB));
    }

    @Test
    void silentNodesLeaveTheWholeBufferToWriters() throws InterruptedException {
        assertTrue(stops(2 * MIB));
        limit.awaitCapacity(() -> nowNs += 4 * TICK_NS);
        assertFalse(stops(64 * MIB));
    }
}
