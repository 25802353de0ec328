package org.keelfs.metadata.namespace;

import java.util.List;
import java.util.function.IntPredicate;
import org.keelfs.base.Pages;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.InodeId;
import org.keelfs.schema.ChunkMapEntry;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.Tables;

/**
 * Visits every chunk map position together with its volume: those of files, of early chunks (whose
 * file is not created yet), and in the layers of snapshots. The walk is needed because a chunk's
 * row does not name its volume. Stateless.
 */
public final class ChunkWalk {
    private static final int PAGE = 1_024;

    /**
     * Receives one position. The position uses the live inode number of its file, which may have
     * been deleted.
     */
    @FunctionalInterface
    public interface PositionVisitor {
        void visit(int volume, ChunkPosition at, ChunkId chunk);
    }

    private ChunkWalk() {}

    /**
     * @param tables must be one consistent state, because a clone could otherwise move a chunk to a
     *     position that the walk has already passed
     * @param onProgress may throw to abort the walk
     */
    public static void forEach(
            Tables tables, IntPredicate volumes, Runnable onProgress, PositionVisitor visitor) {
        forEachLive(tables, volumes, onProgress, visitor);
        for (SnapshotRow layer : tables.snapshots().all()) {
            if (volumes.test(layer.volume())) {
                forEachSaved(tables, layer, onProgress, visitor);
            }
        }
    }

    /** The part of {@link #forEach} that visits the files and the early chunks. */
    public static void forEachLive(
            Tables tables, IntPredicate volumes, Runnable onProgress, PositionVisitor visitor) {
        for (List<InodeRow> rows :
                Pages.of(new InodeId(0), PAGE, tables::inodesAfter, InodeRow::id)) {
            onProgress.run();
            for (InodeRow row : rows) {
                if (row.attributes().isRegular() && volumes.test(row.volume())) {
                    visitFile(tables, row.volume(), row.id(), visitor);
                }
            }
        }
        for (SessionRow session : tables.sessions()) {
            if (volumes.test(session.volume())) {
                tables.pinsOf(session.id(), Integer.MAX_VALUE).stream()
                        .filter(pinned -> tables.inode(pinned) == null)
                        .forEach(early -> visitFile(tables, session.volume(), early, visitor));
            }
        }
    }

    /** The part of {@link #forEach} that visits the layer of one snapshot. */
    public static void forEachSaved(
            Tables tables, SnapshotRow layer, Runnable onProgress, PositionVisitor visitor) {
        tables.snapshots()
                .forEachSavedChunk(
                        layer,
                        (file, entry) -> {
                            onProgress.run();
                            visitor.visit(
                                    layer.volume(),
                                    new ChunkPosition(file, entry.index()),
                                    entry.chunk());
                        });
    }

    private static void visitFile(
            Tables tables, int volume, InodeId file, PositionVisitor visitor) {
        for (List<ChunkMapEntry> entries :
                Pages.of(
                        0L,
                        PAGE,
                        (at, size) -> tables.chunkMapFrom(file, at, size),
                        (ChunkMapEntry entry) -> entry.index() + 1)) {
            entries.forEach(
                    entry ->
                            visitor.visit(
                                    volume, new ChunkPosition(file, entry.index()), entry.chunk()));
        }
    }
}
