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
 * Visits all positions of chunk maps with their volumes: of files, of early chunks, and in the
 * layers of snapshots. No row of a chunk names its volume. Stateless.
 */
public final class ChunkWalk {
    private static final int PAGE = 1_024;

    /** Takes one position. It names the live number of its file, which may be gone. */
    @FunctionalInterface
    public interface PositionVisitor {
        void visit(int volume, ChunkPosition at, ChunkId chunk);
    }

    private ChunkWalk() {}

    /**
     * @param tables one consistent state: a clone could carry a chunk behind the cursor
     * @param onProgress may throw to end the walk
     */
    public static void forEach(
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
        for (SnapshotRow layer : tables.snapshots().all()) {
            if (volumes.test(layer.volume())) {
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
        }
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
