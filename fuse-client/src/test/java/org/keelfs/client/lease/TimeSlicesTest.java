package org.keelfs.client.lease;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;

final class TimeSlicesTest {
    private static final InodeId FILE = new InodeId(7);
    private final TimeSlices slices = new TimeSlices();

    private TimeSlices.@Nullable Slice afterBusyMove(long tookNs) {
        slices.onReturning(FILE, 0);
        slices.onWanted(FILE);
        slices.onReturned(FILE, tookNs);
        return slices.earned(FILE, LeaseMode.NONE, tookNs);
    }

    @Test
    void aSliceGrowsWithTheCostOfAMoveUpToABound() {
        assertEquals(TimeSlices.Slice.SHORTEST, afterBusyMove(100_000));
        assertEquals(new TimeSlices.Slice(128_000_000, 4_000_000), afterBusyMove(2_000_000));
        assertEquals(
                new TimeSlices.Slice(TimeSlices.SLICE_MAX_NS, TimeSlices.IDLE_MAX_NS),
                afterBusyMove(2_000_000_000));
    }

    @Test
    void aProgramThatWaitsForItsTurnEarnsNothing() {
        var _ = afterBusyMove(2_000_000);
        slices.onReturning(FILE, 0);
        slices.onReturned(FILE, 2_000_000);
        slices.onWanted(FILE);
        assertNull(slices.earned(FILE, LeaseMode.NONE, 3_000_000));
    }

    @Test
    void onlyABusyReaderWaitsForAWriter() {
        var _ = afterBusyMove(10_000_000);
        slices.onAcquired(FILE, 15_000_000);
        assertNull(slices.earned(FILE, LeaseMode.READ, 0));
        slices.onAcquired(FILE, 300_000_000);
        assertEquals(
                new TimeSlices.Slice(140_000_000, TimeSlices.IDLE_MAX_NS),
                slices.earned(FILE, LeaseMode.READ, 0));
    }
}
