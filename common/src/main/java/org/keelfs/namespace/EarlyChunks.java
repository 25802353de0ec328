package org.keelfs.namespace;

import java.util.Arrays;
import java.util.List;
import org.keelfs.model.ChunkId;
import org.keelfs.model.FileSize;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;
import org.keelfs.schema.ChunkMapEntry;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.NamespaceTables;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.Tables;

/**
 * Manages the chunks of a file whose {@link CreateCommand} is still in the queue of its mount.
 * These early chunks let a mount write the data of a new file before the server knows the file
 * (DESIGN, "Metadata operations").
 *
 * <p>The file's inode number is in the session's pool, so no other session can use the file. A pin
 * of the session keeps the chunks until the command arrives. If it never arrives, the pin and the
 * chunks are removed when the session terminates ({@link Orphans}).
 */
public final class EarlyChunks {
    /**
     * Maximum number of chunk map entries that a command reads. A file with more gets the highest
     * possible trim bound.
     */
    private static final int POSITIONS_MAX = 1_024;

    private EarlyChunks() {}

    /** Whether the session is open, and may still create an inode with this number. */
    public static boolean areAllowed(NamespaceTables tables, SessionId session, InodeId inode) {
        SessionRow row = tables.session(session);
        return row != null
                && row.state() == SessionRow.State.OPEN
                && row.pool().contains(inode.value());
    }

    /** Returns whether this is an early chunk, whose file has not been created yet. */
    public static boolean contains(NamespaceTables tables, ChunkRow chunk) {
        return tables.inode(chunk.inode()) == null
                && tables.isPinnedByAny(chunk.inode())
                && chunk.id().equals(tables.chunkAt(chunk.inode(), chunk.index()));
    }

    /** Gives a new inode its early chunks. They may hold bytes, although its size is still 0. */
    static void adopt(NamespaceTables tables, InodeRow created, SessionId session) {
        if (!tables.isPinned(created.id(), session)) {
            return;
        }
        tables.deletePin(created.id(), session);
        List<ChunkMapEntry> positions = tables.chunkMapFrom(created.id(), 0, POSITIONS_MAX);
        if (!created.attributes().isRegular()) {
            Removals.removeChunks(tables, created.id(), 0);
        } else if (!positions.isEmpty()) {
            long bound =
                    positions.size() == POSITIONS_MAX
                            ? FileSize.MAX_BYTES
                            : FileSize.chunkEnd(
                                    positions.getLast().index(),
                                    Chunks.chunkBytes(tables, created));
            var _ = InodeEdit.of(created).trimBound(bound).putUnseen(tables);
        }
    }

    /**
     * Records that the session will never create this inode. Its number is used up, and its early
     * chunks are removed.
     */
    public static void abandon(NamespaceTables tables, SessionId session, InodeId inode) {
        if (tables.session(session) instanceof SessionRow row
                && row.pool().contains(inode.value())) {
            tables.putSession(row.withPool(row.pool().after(inode.value())));
            if (tables.isPinned(inode, session)) {
                Orphans.release(tables, inode, session);
            }
        }
    }

    /**
     * Removes the first chunk of a file, which a session allocated in advance and did not use. Does
     * nothing after the chunk's first epoch, because a later epoch can have another writer, or a
     * reader.
     *
     * @param wrappedKey identifies the chunk
     */
    public static void discard(Tables tables, SessionId session, InodeId inode, byte[] wrappedKey) {
        ChunkId id = inode.isInSnapshot() ? null : tables.chunkAt(inode, 0);
        ChunkRow chunk = id == null ? null : tables.chunk(id);
        if (chunk == null
                || chunk.lastWriter() != session.value()
                || chunk.epoch() != chunk.createdEpoch()
                || !Arrays.equals(chunk.wrappedKey(), wrappedKey)) {
            return;
        }
        InodeRow file = tables.inode(inode);
        if (file != null && file.attributes().allocatedSectors() > 0) {
            return; // A malicious client must not erase a file that it has written long ago.
        }
        tables.deleteChunkAt(inode, 0);
        Chunks.release(tables, chunk.id());
        if (!tables.chunkMapFrom(inode, 0, 1).isEmpty()) {
            return;
        }
        if (file == null) {
            tables.deletePin(inode, session);
        } else {
            var _ = InodeEdit.of(file).trimBound(0).putUnseen(tables);
        }
    }
}
