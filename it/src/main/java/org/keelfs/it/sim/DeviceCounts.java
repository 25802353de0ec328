package org.keelfs.it.sim;

/** Counts how often the runs with a shared device reached each case of interest. */
public final class DeviceCounts {
    /** Writes that were sent again with their timestamp. */
    long repeated;

    long repeatedInLaterEpoch;
    long repeatedInCopy;
    long cachedReads;
    long snapshots;

    /**
     * @param first epoch of the write's timestamp
     */
    void onRepeated(long first, SimLayout in) {
        var row = in.chunk();
        repeated++;
        repeatedInLaterEpoch += row != null && row.epoch() > first ? 1 : 0;
        repeatedInCopy += row != null && row.createdEpoch() > first ? 1 : 0;
    }

    public void add(DeviceCounts other) {
        repeated += other.repeated;
        repeatedInLaterEpoch += other.repeatedInLaterEpoch;
        repeatedInCopy += other.repeatedInCopy;
        cachedReads += other.cachedReads;
        snapshots += other.snapshots;
    }

    @Override
    public String toString() {
        return "%d shared writes repeated (%d in a later epoch, %d in a copy), "
                        .formatted(repeated, repeatedInLaterEpoch, repeatedInCopy)
                + "%d cached reads, %d snapshots".formatted(cachedReads, snapshots);
    }
}
