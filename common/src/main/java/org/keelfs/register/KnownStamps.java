package org.keelfs.register;

import java.util.BitSet;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.SectorRun;
import org.keelfs.model.Timestamp;

/**
 * Collects the timestamps of one {@link ChunkVersion}, which tell a cache which sectors are current
 * (R14). Once they add up to the version's digest they are <i>whole</i>: no other sector has one.
 * Thread-safe.
 */
public final class KnownStamps {
    /** A chunk that was written from start to end has 64 runs. More than this are not kept. */
    public static final int RUNS_MAX = 100;

    private final @Nullable Digest wanted;
    private final StampMap stamps = new StampMap();
    private final BitSet known = new BitSet();
    private Digest sum = Digest.EMPTY;

    public KnownStamps(ChunkVersion version) {
        this.wanted = version.digest();
    }

    /** The timestamps within the run, or null if some are not known. */
    public synchronized @Nullable List<StampRun> within(SectorRun run) {
        return isWhole() || known.nextClearBit(run.first()) >= run.end()
                ? stamps.within(run)
                : null;
    }

    /**
     * Adds all timestamps of a range.
     *
     * @return the timestamps of the whole chunk, if these were the last ones missing; otherwise
     *     null
     */
    public synchronized @Nullable List<StampRun> learn(SectorRun range, List<StampRun> found) {
        if (isWhole()) {
            return null;
        }
        for (StampRun stamp : found) {
            for (StampRun part : stamps.cover(stamp.run())) {
                if (part.timestamp().equals(Timestamp.ZERO)) {
                    stamps.put(part.run(), stamp.timestamp(), stamp.hole());
                    sum = sum.xor(SectorHash.of(part.run(), stamp.timestamp()));
                }
            }
        }
        known.set(range.first(), range.end());
        if (stamps.size() > RUNS_MAX) {
            stamps.clear();
            known.clear();
            sum = Digest.EMPTY;
        }
        return isWhole() ? List.copyOf(stamps.runs()) : null;
    }

    private boolean isWhole() {
        return sum.equals(wanted);
    }
}
