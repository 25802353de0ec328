package org.keelfs.node.store;

import java.util.function.LongConsumer;
import org.keelfs.register.NonVoting;

/**
 * The store's interface to the index, which maps each chunk's sectors to their locations in the
 * log. Records are applied in log order for each chunk. The index remembers the last record that it
 * has applied to each chunk and skips older ones, so that replaying a record twice is harmless.
 */
public interface SectorIndex extends AutoCloseable {
    /** Position up to which the index on disk has everything, or 0 before the first checkpoint. */
    long checkpointPosition();

    /** Reads the whole table before any replay, and reports every live sector to the listener. */
    void load(LiveBytes live);

    /** Applies a record during recovery. */
    void replay(LogRecord record);

    /** Signals that recovery is complete. Appends may now come from any thread. */
    void start(GroupCommit commit, LiveBytes live);

    /**
     * Marks every chunk as having lost acknowledged data (R12). A marked chunk keeps its promise
     * but serves no requests.
     */
    void markAllDamaged() throws InterruptedException;

    /**
     * Sets the epoch before which this store's seals are not valid (R12); 0 means that there is no
     * such epoch.
     */
    void setNonVoting(NonVoting nonVoting);

    /** The chunks that may share stored sectors. */
    FamilyIndex families();

    /**
     * Waits until the index is within its memory budget. The caller must not hold any chunk's lock.
     */
    void awaitCapacity() throws InterruptedException;

    /**
     * Marks the sectors at this location as unreadable. Returns false if they have been relocated
     * in the meantime.
     */
    boolean markDamaged(long chunk, int first, int sectorCount, long location);

    /**
     * Calls the action for every chunk in ascending order, without a global lock. Chunks may be
     * deleted concurrently.
     */
    void forEachChunk(LongConsumer action);

    /**
     * Writes the changes to the table on disk, so that recovery has less of the log to replay.
     * Returns the position at which recovery would start.
     */
    long checkpoint() throws InterruptedException;

    @Override
    void close();
}
