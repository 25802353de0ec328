package org.keelfs.node.store;

import java.util.function.LongConsumer;
import org.keelfs.register.NonVoting;

/**
 * The index as the store sees it. The index knows the locations of each chunk's sectors. Records
 * are applied in log order for each chunk. The index knows the last record that it has of each
 * chunk, and skips older ones.
 */
public interface SectorIndex extends AutoCloseable {
    /** Position up to which the index on disk has everything, or 0 before the first checkpoint. */
    long checkpointPosition();

    /** Reads the whole table before any replay, and passes on every live sector. */
    void load(LiveBytes live);

    /** Applies a record during recovery. */
    void replay(LogRecord record);

    /** Recovery has ended. Appends may now come from any thread. */
    void start(GroupCommit commit, LiveBytes live);

    /**
     * Marks that every chunk has lost acknowledged data (R12). A marked chunk keeps its promise and
     * answers nothing.
     */
    void markAllDamaged() throws InterruptedException;

    /** Seals before this epoch do not count (R12); 0 for none. */
    void setNonVoting(NonVoting nonVoting);

    /** The chunks that may share stored sectors. */
    FamilyIndex families();

    /** Waits until the index is within its budget of memory. The caller holds no chunk's lock. */
    void awaitRoom() throws InterruptedException;

    /**
     * Marks unreadable sectors at this location. Returns false when the sectors have moved
     * meanwhile.
     */
    boolean markDamaged(long chunk, int first, int sectorCount, long location);

    /**
     * Passes all chunks, ascending and without a lock over all of them. Some may be deleted
     * meanwhile.
     */
    void forEachChunk(LongConsumer action);

    /**
     * Writes the changes to the table on disk, so that recovery starts later. Returns where it
     * would start.
     */
    long checkpoint() throws InterruptedException;

    @Override
    void close();
}
