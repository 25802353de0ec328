package org.keelfs.it.sim;

import java.util.EnumMap;
import java.util.Map;

/** Counts how often the runs with volume snapshots reached each case of interest. */
public final class SimSnapshotCounts {
    /** The cases. */
    public enum SnapshotCase {
        MADE,
        WRITER_SILENT,
        LATE_LAYOUT,
        SETTLED,
        READ,
        READ_OF_DEVICE,
        READ_OF_PACK,
        READ_AFTER_DELETION,
        DELETED
    }

    private final Map<SnapshotCase, Long> counts = new EnumMap<>(SnapshotCase.class);

    void count(SnapshotCase met) {
        counts.merge(met, 1L, Long::sum);
    }

    public long of(SnapshotCase met) {
        return counts.getOrDefault(met, 0L);
    }

    public void add(SimSnapshotCounts other) {
        other.counts.forEach((met, count) -> counts.merge(met, count, Long::sum));
    }

    @Override
    public String toString() {
        return counts.toString();
    }
}
