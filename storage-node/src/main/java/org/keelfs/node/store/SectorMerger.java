package org.keelfs.node.store;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.stream.LongStream;
import org.keelfs.model.Payload;
import org.keelfs.model.SectorRun;

/**
 * Restores the sharing of sectors between members of a family (relatives) after healing, catching
 * up or a repair, in which a chunk receives its own copy of the data from other nodes. The merger
 * points the chunk at each sector that a relative stores with the same timestamp and the same
 * bytes, so that compaction can free the duplicate. The bytes are compared because clients choose
 * timestamps, and the writer of a copy must not be able to change a snapshot.
 *
 * <p>Confined to the maintenance thread, so no space is freed between the comparison and the MERGE.
 */
final class SectorMerger {

    /**
     * Maximum number of older relatives, and of younger ones, to compare with. In a chain of
     * snapshots, the nearest relative has all the common sectors.
     */
    private static final int RELATIVES_MAX = 4;

    /** Sectors compared at a time. */
    private static final int SECTORS_MAX = 64;

    /**
     * Time limit for one run. The rest is left for the next run, because checkpoints have to wait
     * for it.
     */
    private static final long RUN_NS = 1_000_000_000;

    private final SegmentLog log;
    private final GroupCommit commit;
    private final SectorIndex index;
    private final FamilyIndex families;
    private final ByteBuffer own = ByteBuffer.allocate(SECTORS_MAX * Payload.STORED_SECTOR_BYTES);
    private final ByteBuffer other = ByteBuffer.allocate(own.capacity());

    SectorMerger(SegmentLog log, GroupCommit commit, SectorIndex index) {
        this.index = index;
        this.log = log;
        this.commit = commit;
        this.families = index.families();
    }

    void run() throws SegmentUnavailableException, InterruptedException {
        long beganNs = System.nanoTime();
        for (long chunk : families.unmerged()) {
            index.awaitCapacity();
            merge(chunk);
            if (System.nanoTime() - beganNs > RUN_NS) {
                return;
            }
        }
    }

    private void merge(long chunk) throws SegmentUnavailableException, InterruptedException {
        long unmergedAt = families.unmergedAt(chunk);
        long family = families.familyOf(chunk);
        long[] runs = families.runs(family, chunk);
        var settled = new BitSet();
        var equal = new ArrayList<CommonRun>();
        for (long relative :
                LongStream.concat(
                                merged(families.older(family, chunk)),
                                merged(families.younger(family, chunk)))
                        .toArray()) {
            List<CommonRun> common = CommonRun.of(runs, families.runs(family, relative));
            commit.awaitDurable(commit.appendedPosition());
            for (CommonRun run : common) {
                if (run.isShared()) {
                    settled.set(run.run().first(), run.run().end());
                } else {
                    compareUnsettled(run, settled, equal);
                }
            }
        }
        families.merge(family, chunk, unmergedAt, equal);
    }

    /**
     * Selects the relatives to compare with. An unmerged relative is skipped, because it will adopt
     * this chunk's locations when it is merged itself.
     */
    private LongStream merged(LongStream relatives) {
        return relatives.filter(chunk -> !families.unmerged().contains(chunk)).limit(RELATIVES_MAX);
    }

    private void compareUnsettled(CommonRun common, BitSet settled, List<CommonRun> equal)
            throws SegmentUnavailableException {
        int first = settled.nextClearBit(common.run().first());
        while (first < common.run().end()) {
            int end = first + 1;
            while (end < Math.min(common.run().end(), first + SECTORS_MAX) && !settled.get(end)) {
                end++;
            }
            for (CommonRun same : equalParts(common.part(first, end))) {
                settled.set(same.run().first(), same.run().end());
                equal.add(same);
            }
            first = settled.nextClearBit(end);
        }
    }

    private List<CommonRun> equalParts(CommonRun common) throws SegmentUnavailableException {
        var parts = new ArrayList<CommonRun>();
        SectorRun run = common.run();
        int length = run.count() * Payload.STORED_SECTOR_BYTES;
        if (!read(common.own(), own.clear().limit(length))
                || !read(common.other(), other.clear().limit(length))) {
            return parts;
        }
        int from = 0;
        while (from < run.count()) {
            int at = from * Payload.STORED_SECTOR_BYTES;
            int differs = Arrays.mismatch(own.array(), at, length, other.array(), at, length);
            int to = differs < 0 ? run.count() : from + differs / Payload.STORED_SECTOR_BYTES;
            if (to > from) {
                parts.add(common.part(run.first() + from, run.first() + to));
            }
            from = to + 1;
        }
        return parts;
    }

    /**
     * Reads sectors, and returns false if they are unreadable. Such sectors are left for the
     * scrubber.
     */
    private boolean read(long location, ByteBuffer target) throws SegmentUnavailableException {
        Segment segment = log.segment(LogPosition.segment(location));
        return segment != null && Compactor.isReadable(segment, target, location);
    }
}
