package org.keelfs.schema;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.model.Name;
import org.keelfs.model.SessionId;

/**
 * The tables of small immutable rows that namespace commands read and change. The server has all
 * rows, whereas a mount has only those that it knows. This is a view rather than a store: its owner
 * decides whether changes become durable or are discarded. Accessors return null if there is no
 * row. Lists are copies in ascending key order, and numbers are compared as unsigned.
 */
public interface NamespaceTables {
    // ---- inodes
    @Nullable InodeRow inode(InodeId id);

    void putInode(InodeRow row);

    void deleteInode(InodeId id);

    // ---- directory entries, by (directory, name) and by (directory, position)
    @Nullable EntryRow entry(InodeId directory, Name name);

    /** Entries with a position greater than this, at most {@code limit}. */
    List<EntryRow> entriesAfter(InodeId directory, long position, int limit);

    void putEntry(InodeId directory, EntryRow row);

    void deleteEntry(InodeId directory, EntryRow row);

    // ---- extended attributes, by (inode, name)
    byte @Nullable [] xattr(InodeId inode, Name name);

    List<XattrRow> xattrs(InodeId inode, int limit);

    /** All extended attributes, {@link org.keelfs.namespace.Xattrs#TOTAL_BYTES_MAX} at most. */
    default List<XattrRow> xattrs(InodeId inode) {
        return xattrs(inode, Integer.MAX_VALUE);
    }

    void putXattr(InodeId inode, XattrRow row);

    void deleteXattr(InodeId inode, Name name);

    // ---- chunk map, by (inode, index)
    /**
     * Returns the stored chunk map entry, even if an unfinished removal covers it; see {@link
     * #chunkAt}.
     */
    @Nullable ChunkMapEntry mapEntryAt(InodeId inode, long index);

    /**
     * Returns at most {@code limit} stored chunk map entries from this index on, including those
     * that an unfinished removal covers; see {@link #present}.
     */
    List<ChunkMapEntry> chunkMapFrom(InodeId inode, long firstIndex, int limit);

    void putMapEntry(InodeId inode, ChunkMapEntry position);

    void deleteChunkAt(InodeId inode, long index);

    /**
     * Returns the chunk at this index of the file, or null. Any index is accepted, because it may
     * come from a peer.
     */
    default @Nullable ChunkId chunkAt(InodeId inode, long index) {
        ChunkMapEntry position = index < 0 ? null : mapEntryAt(inode, index);
        return position == null || present(inode, List.of(position)).isEmpty()
                ? null
                : position.chunk();
    }

    /** Chunks of the file among the first {@code limit} stored positions from this index on. */
    default List<ChunkMapEntry> chunksFrom(InodeId inode, long firstIndex, int limit) {
        return present(inode, chunkMapFrom(inode, firstIndex, limit));
    }

    /** The positions that no removal covers. */
    default List<ChunkMapEntry> present(InodeId inode, List<ChunkMapEntry> positions) {
        RemovalRow removal = positions.isEmpty() ? null : removal(inode);
        return removal == null
                ? positions
                : positions.stream().filter(position -> !removal.covers(position)).toList();
    }

    /** Puts a chunk in a position and replaces the stored one. */
    default void putChunkAt(InodeId inode, long index, ChunkId chunk) {
        putMapEntry(inode, new ChunkMapEntry(index, chunk, counter(Counter.REMOVAL)));
    }

    // ---- removals under way
    @Nullable RemovalRow removal(InodeId inode);

    void putRemoval(RemovalRow row);

    // ---- chunks, and dropped ones that nodes have yet to delete
    @Nullable ChunkRow chunk(ChunkId id);

    void putChunk(ChunkRow row);

    void deleteChunk(ChunkId id);

    void putGarbage(GarbageRow row);

    PackTables packs();

    // ---- pins: sessions that keep an inode alive
    boolean isPinned(InodeId inode, SessionId session);

    boolean isPinnedByAny(InodeId inode);

    void putPin(InodeId inode, SessionId session);

    void deletePin(InodeId inode, SessionId session);

    // ---- session, volume
    @Nullable SessionRow session(SessionId id);

    void putSession(SessionRow row);

    @Nullable VolumeRow volume(int id);

    // ---- counters
    /** Returns the value of a counter, which is 0 until it is first set. */
    long counter(Counter counter);

    void putCounter(Counter counter, long value);

    /** Raises a counter by one and returns it. */
    default long draw(Counter counter) {
        long next = counter(counter) + 1;
        putCounter(counter, next);
        return next;
    }

    /** Adds to a counter. */
    default void addTo(Counter counter, long delta) {
        putCounter(counter, counter(counter) + delta);
    }
}
