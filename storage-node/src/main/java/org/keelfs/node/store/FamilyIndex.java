package org.keelfs.node.store;

import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.stream.LongStream;

/**
 * A view of the sector index by family, for the store's maintenance tasks, which must know which
 * chunks share stored sectors (decision 0126). A family is a chunk and its copies, and has the id
 * of that chunk. Most families have one member. Only members of the family named in a record's
 * header refer to that record's stored sectors. May be called from any thread.
 */
public interface FamilyIndex {
    /**
     * Returns the monitor of a family. While a thread holds it, no copy can inherit the sectors of
     * its origin. Take it before the lock of a chunk.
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
     * Returns a chunk's runs, in place or staged, whose bytes are in the given segment, as {@link
     * RunWords}. Empty if the chunk is not of this family.
     *
     * @param pages a mask of {@link RunWords#page}; runs of other pages may be left out
     */
    long[] runsIn(long family, long chunk, int segment, long pages);

    /** Applies a MOVE that is in the log to one member. The caller holds the family's lock. */
    void relocate(long chunk, LogRecord move);

    /**
     * Returns, for each segment, the number of sectors that became shared by one more chunk since
     * the last call.
     */
    Map<Integer, Long> takeSharedCounts();

    /**
     * Returns, in ascending order, the chunks that received data from other nodes which another
     * member of their family may already store.
     */
    NavigableSet<Long> unmerged();

    /**
     * Returns the log position of the last record that added the chunk to {@link #unmerged}, or 0.
     */
    long unmergedAt(long chunk);

    /**
     * Deduplicates a chunk by pointing it at the locations of equal sectors in other members of its
     * family, wherever it still uses its own locations. Called on the maintenance thread.
     *
     * @param unmergedAt the value of {@link #unmergedAt} before the comparison; the chunk stays
     *     unmerged if more data has arrived since
     */
    void merge(long family, long chunk, long unmergedAt, List<CommonRun> equal);
}
