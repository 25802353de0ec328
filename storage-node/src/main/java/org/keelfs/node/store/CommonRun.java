package org.keelfs.node.store;

import java.util.ArrayList;
import java.util.List;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;

/**
 * A run of stored sectors that has the same timestamp in two chunks.
 *
 * @param own its log location in the first chunk
 * @param other its log location in the second chunk
 */
public record CommonRun(SectorRun run, Timestamp timestamp, long own, long other) {
    /** The common runs of two chunks, from their ascending {@link RunWords}. */
    public static List<CommonRun> of(long[] own, long[] other) {
        var common = new ArrayList<CommonRun>();
        int i = 0;
        int j = 0;
        while (i < own.length / RunWords.WORDS && j < other.length / RunWords.WORDS) {
            int first = Math.max(RunWords.first(own, i), RunWords.first(other, j));
            int end = Math.min(RunWords.end(own, i), RunWords.end(other, j));
            if (first < end
                    && RunWords.hasBytes(own, i)
                    && RunWords.hasBytes(other, j)
                    && RunWords.sameTimestamp(own, i, other, j)) {
                common.add(
                        new CommonRun(
                                SectorRun.between(first, end),
                                RunWords.timestamp(own, i),
                                RunWords.locationOf(own, i, first),
                                RunWords.locationOf(other, j, first)));
            }
            if (RunWords.end(own, i) == end) {
                i++;
            } else {
                j++;
            }
        }
        return common;
    }

    /** Whether both chunks use one copy of the bytes. */
    public boolean isShared() {
        return own == other;
    }

    /** The sectors [first, end) of this run. */
    CommonRun part(int first, int end) {
        long skipped = (long) (first - run.first()) * Payload.STORED_SECTOR_BYTES;
        return new CommonRun(
                SectorRun.between(first, end), timestamp, own + skipped, other + skipped);
    }
}
