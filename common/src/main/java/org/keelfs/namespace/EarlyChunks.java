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
 * Chunks of a file whose {@link CreateCommand} is still in the queue of its mount. With them the
 * bytes of a new file need not wait for its name (DESIGN, "Metadata operations").
 *
 * <p>The file's number is in the pool of the session, so no other session can use the file. A pin
 * of the session keeps the chunks until the command arrives. If the command never arrives, the end
 * of the session removes the pin and the chunks ({@link Orphans}).
 */
public final class EarlyChunks {
    /** Positions that a command reads. A file with more of them gets the highest trim bound. */
    private static final int POSITIONS_MAX = 1_024;

    private EarlyChunks() {}

    /** Whether the session is open, and may still create an inode with this number. */
    public static boolean areAllowed(NamespaceTables tables, SessionId session, InodeId inode) {
        SessionRow row = tables.session(session);
        return row != null
                && row.state() == SessionRow.State.OPEN
                && row.pool().contains(inode.value());
    }

    /** Whether this chunk waits for its file. */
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

    /** The session will never create this inode. Its number is used up, and its early chunks go. */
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
     * Removes the first chunk of a file, which a session has got in advance and has not used. Does
     * nothing after the chunk's first epoch: only a later epoch can have another writer, or a
     * reader.
     *
     * @param wrappedKey names the chunk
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
