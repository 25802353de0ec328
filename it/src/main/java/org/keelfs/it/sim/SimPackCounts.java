package org.keelfs.it.sim;

import java.util.EnumMap;
import java.util.Map;

/** Counts how often the runs with erasure coding reached each case of interest. */
public final class SimPackCounts {
    /** The cases. */
    public enum PackCase {
        COMMITTED,
        DEDUPLICATED,
        PACKED_AGAIN,
        PACKED_CLONE,
        PACKED_SNAPSHOT,
        COMMIT_REFUSED,
        COMMIT_LOST,
        READ,
        READ_DEGRADED,
        READ_BELOW_REPLICAS,
        ORPHAN_DROPPED,
        REBUILT,
        REBUILD_REFUSED
    }

    private final Map<PackCase, Long> counts = new EnumMap<>(PackCase.class);

    void count(PackCase met) {
        counts.merge(met, 1L, Long::sum);
    }

    public long of(PackCase met) {
        return counts.getOrDefault(met, 0L);
    }

    public void add(SimPackCounts other) {
        other.counts.forEach((met, count) -> counts.merge(met, count, Long::sum));
    }

    @Override
    public String toString() {
        return counts.toString();
    }
}
