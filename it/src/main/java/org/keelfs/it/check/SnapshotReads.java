package org.keelfs.it.check;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.base.Invariant;

/**
 * Records the values read from one volume snapshot, and checks that they never change and are
 * consistent with the history of writes. Confined to one thread.
 */
public final class SnapshotReads {
    private final int number;
    private final long askedAt;
    private final long madeAt;
    private final TreeMap<Integer, Long> values = new TreeMap<>();

    SnapshotReads(int number, long askedAt, long madeAt) {
        this.number = number;
        this.askedAt = askedAt;
        this.madeAt = madeAt;
    }

    /**
     * Records the result of a read. All reads of a sector must agree, even after the snapshot is
     * deleted.
     */
    public void onRead(int sector, long value) {
        long first = values.computeIfAbsent(sector, _ -> value);
        Invariant.check(
                first == value,
                "snapshot %d has changed: sector %d was %d and is %d",
                number,
                sector,
                first,
                value);
    }

    /**
     * Checks that the snapshot contains no write that began after it was taken. It must contain
     * every write that was acknowledged before the snapshot was requested, or before one of the
     * writes that it contains began.
     *
     * @return a description of the violation, or null if there is none
     */
    @Nullable String check(Map<Integer, List<SectorAccess>> bySector) {
        long completeAt = askedAt;
        for (var read : values.entrySet()) {
            long begunAt =
                    sources(bySector, read)
                            .mapToLong(write -> write.evicted ? 0 : write.invokedAt)
                            .min()
                            .orElse(Long.MAX_VALUE);
            if (read.getValue() != 0 && begunAt == Long.MAX_VALUE) {
                return "%s has a later write: %s".formatted(this, read);
            }
            completeAt = read.getValue() == 0 ? completeAt : Math.max(completeAt, begunAt);
        }
        for (var read : values.entrySet()) {
            if (isOverwritten(bySector, read, completeAt)) {
                return "%s lacks a write from before %d: %s".formatted(this, completeAt, read);
            }
        }
        return null;
    }

    private static Stream<SectorAccess> writes(
            Map<Integer, List<SectorAccess>> bySector, int sector) {
        return bySector.getOrDefault(sector, List.of()).stream()
                .filter(each -> each.write && each.status != SectorAccess.Status.VOID);
    }

    /** The writes that a value may come from. No snapshot waits for an evicted session. */
    private Stream<SectorAccess> sources(
            Map<Integer, List<SectorAccess>> bySector, Map.Entry<Integer, Long> read) {
        return writes(bySector, read.getKey())
                .filter(
                        write ->
                                write.value == read.getValue()
                                        && (write.invokedAt < madeAt || write.evicted));
    }

    private boolean isOverwritten(
            Map<Integer, List<SectorAccess>> bySector, Map.Entry<Integer, Long> read, long at) {
        long lastBegunAt =
                writes(bySector, read.getKey())
                        .filter(
                                write ->
                                        write.status == SectorAccess.Status.DONE
                                                && write.endedAt < at)
                        .mapToLong(write -> write.invokedAt)
                        .max()
                        .orElse(0);
        return lastBegunAt != 0
                && sources(bySector, read)
                        .allMatch(
                                write ->
                                        write.status == SectorAccess.Status.DONE
                                                && write.endedAt < lastBegunAt);
    }

    @Override
    public String toString() {
        return "snapshot %d [%d, %d]".formatted(number, askedAt, madeAt);
    }
}
