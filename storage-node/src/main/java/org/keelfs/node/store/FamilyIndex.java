package org.keelfs.node.store;

import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.stream.LongStream;

/**
 * The index by families, as the maintenance of the store sees it (decision 0126). A family is a
 * chunk and its copies, and has the id of that chunk. Most families have one member. Only members
 * of the family in a record's header have the record's stored sectors. Any thread.
 */
public interface FamilyIndex {
    /**
     * The monitor of a family. No copy gets the sectors of its origin while a thread holds it. Take
     * it before the lock of a chunk.
     */
    Object lock(long family);

    long familyOf(long chunk);

    /** The chunks that may belong to a family, the oldest first. */
    LongStream members(long family);

    /** The members with smaller ids than this chunk, the nearest first. */
    LongStream older(long family, long chunk);

    /** The members with greater ids than this chunk, the nearest first. */
    LongStream younger(long family, long chunk);

    /** The next family with a copy on this node, or 0. */
    long familyAfter(long family);

    /** The runs in place, as {@link RunWords}. Empty if the chunk is not of this family. */
    long[] runs(long family, long chunk);

    /**
     * The same for the runs, in place or staged, whose bytes are in this segment.
     *
     * @param pages a mask of {@link RunWords#page}; runs of other pages may be left out
     */
    long[] runsIn(long family, long chunk, int segment, long pages);

    /** Applies a MOVE that is in the log to one member. The caller holds the family's lock. */
    void relocate(long chunk, LogRecord move);

    /** For each segment the sectors that got one more sharer since the last call. */
    Map<Integer, Long> takeSharedCounts();

    /** Chunks with bytes from other nodes that a relative may have too, ascending. */
    NavigableSet<Long> unmerged();

    /** Position of the last record that brought such bytes, or 0. */
    long unmergedAt(long chunk);

    /**
     * Gives a chunk the locations of its relatives, where it still has its own ones. On the
     * maintenance thread.
     *
     * @param unmergedAt from before the comparison; the chunk stays unmerged if more has come since
     */
    void merge(long family, long chunk, long unmergedAt, List<CommonRun> equal);
}
