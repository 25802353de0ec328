package org.keelfs.node.store;

import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;
import org.keelfs.model.Payload;

/**
 * Estimates the dead bytes of segments that contain shared sectors. A segment counts such a sector
 * once for each chunk that refers to it, so it appears fuller than it is. The census scans the
 * families that have copies, a few at a time, and subtracts the excess. A wrong estimate wastes
 * space or causes a needless compaction, but never loses data.
 *
 * <p>Confined to the maintenance thread.
 */
final class SpaceCensus {
    /** Time of one step: a twentieth of the usual pause of the maintenance thread. */
    private static final long STEP_NS = 50_000_000;

    /**
     * After a scan, one step is skipped for every this many segments, which amounts to a minute for
     * a disk of 16 TB.
     */
    private static final int SEGMENTS_PER_STEP = 1_000;

    private final SegmentLog log;
    private final GroupCommit commit;
    private final FamilyIndex families;

    /**
     * For each segment, its written bytes minus its referenced bytes at the start of the scan, plus
     * the multiply counted bytes found so far.
     */
    private final Map<Integer, Long> deadBytes = new HashMap<>();

    /** End of the durable log at the start of the scan. Later sectors are ignored. */
    private long end;

    /** The last family that was counted, or 0 between scans. */
    private long family;

    /**
     * Number of steps still to skip, to compensate for the time spent on a large family or disk.
     */
    private long restingSteps;

    SpaceCensus(SegmentLog log, GroupCommit commit, FamilyIndex families) {
        this.log = log;
        this.commit = commit;
        this.families = families;
    }

    /** Continues the scan, or starts one if the log has grown. */
    void step() {
        if (restingSteps > 0) {
            restingSteps--;
            return;
        }
        if (family == 0 && !begin()) {
            return;
        }
        long beganNs = System.nanoTime();
        for (family = families.familyAfter(family);
                family != 0;
                family = families.familyAfter(family)) {
            synchronized (families.lock(family)) {
                count();
            }
            if (System.nanoTime() - beganNs > STEP_NS) {
                restingSteps = (System.nanoTime() - beganNs) / STEP_NS - 1;
                return;
            }
        }
        // References added during the scan may have been counted as excess, but were not in the
        // initial referenced bytes.
        families.takeSharedCounts().forEach((segment, sectors) -> add(segment, -sectors));
        deadBytes.forEach(
                (number, bytes) -> {
                    if (log.segment(number) instanceof Segment segment) {
                        segment.noteDeadBytes(bytes);
                    }
                });
        restingSteps = deadBytes.size() / SEGMENTS_PER_STEP;
        deadBytes.clear();
    }

    private boolean begin() {
        if (end == commit.durablePosition() || families.familyAfter(0) == 0) {
            return false;
        }
        end = commit.durablePosition();
        var _ = families.takeSharedCounts();
        log.segments()
                .forEach(s -> deadBytes.put(s.number(), s.writtenBytes() - s.referencedBytes()));
        return true;
    }

    private void count() {
        var seen = new HashMap<Integer, BitSet>();
        for (long member : families.members(family).toArray()) {
            long[] words = families.runs(family, member);
            for (int i = 0; i < words.length / RunWords.WORDS; i++) {
                long location = RunWords.location(words, i);
                if (RunWords.hasBytes(words, i) && location < end) {
                    int segment = LogPosition.segment(location);
                    BitSet sectors = seen.computeIfAbsent(segment, _ -> new BitSet());
                    // Stored sectors do not overlap, so each one has a bit of its own.
                    int from = LogPosition.offset(location) / Payload.STORED_SECTOR_BYTES;
                    int to = from + RunWords.count(words, i);
                    add(segment, sectors.get(from, to).cardinality());
                    sectors.set(from, to);
                }
            }
        }
    }

    private void add(int segment, long sectors) {
        deadBytes.computeIfPresent(
                segment, (_, bytes) -> bytes + sectors * Payload.STORED_SECTOR_BYTES);
    }
}
