package org.keelfs.metadata.tables;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.keelfs.metadata.tables.PastRows.RowKey;
import org.keelfs.model.InodeId;
import org.keelfs.schema.InodeRow;
import org.keelfs.schema.RemovalRow;
import org.keelfs.schema.SnapshotRow;
import org.keelfs.schema.SnapshotTables;
import org.keelfs.schema.Tables;

/**
 * Finds the inodes that may differ between two snapshots, by merging the layers of saved rows
 * between them in inode order. An instance serves one call.
 *
 * <p>Deleting a snapshot moves a row only to the next older snapshot. The row therefore stays
 * between the two, and a later call can continue after any inode.
 */
final class LayerMerge {
    /** Limit on the seeks and comparisons of one call, which take a fraction of a second. */
    private static final int STEPS_MAX = 16_384;

    /**
     * Limit on the saved chunk positions of one file that are compared. Only removing the tail of a
     * huge file leaves more that are equal, and such a file is reported as changed.
     */
    private static final int POSITIONS_MAX = 16_384;

    private final Tables tables;
    private final PastRows past;
    private final int volume;
    private final int from;
    private final int to;

    /** The next inode of each layer, with the layers that have it. */
    private final TreeMap<InodeId, List<Integer>> heads = new TreeMap<>();

    private int steps;

    LayerMerge(Tables tables, PastRows past, int volume, int from, int to) {
        this.tables = tables;
        this.past = past;
        this.volume = volume;
        this.from = from;
        this.to = to;
    }

    /** {@link SnapshotTables#forEachSavedInode}. */
    @Nullable InodeId forEach(InodeId after, SnapshotTables.SavedInodeVisitor visitor) {
        for (SnapshotRow row : tables.snapshots().of(volume)) {
            if (row.number() >= from && (to == 0 || row.number() < to)) {
                advance(row.number(), after);
            }
        }
        while (!heads.isEmpty()) {
            Map.Entry<InodeId, List<Integer>> head = heads.pollFirstEntry();
            InodeId inode = head.getKey();
            if (!visitor.visit(inode, chunksDiffer(inode, head.getValue())) || steps >= STEPS_MAX) {
                return inode;
            }
            head.getValue().forEach(layer -> advance(layer, inode));
        }
        return null;
    }

    private void advance(int layer, InodeId after) {
        steps++;
        past.forEachInLayer(
                volume,
                layer,
                Keys.of(after.value() + 1),
                row -> {
                    heads.computeIfAbsent(row.owner(), _ -> new ArrayList<>()).add(layer);
                    return false;
                });
    }

    private boolean chunksDiffer(InodeId inode, List<Integer> layers) {
        InodeId older = inode.inSnapshot(from);
        InodeId newer = inode.inSnapshot(to);
        if (!(tables.inode(older) instanceof InodeRow row) || !row.attributes().isRegular()) {
            return false;
        }
        // Compare the truncations, because the chunk positions beyond one may be saved in a later
        // layer.
        if (!cuts(older).containsAll(cuts(newer))) {
            return true;
        }
        int stepsMax = steps + POSITIONS_MAX;
        byte[] first = PastRows.cursorOf(new RowKey(Family.MAP, Keys.ofChunkAt(inode.value(), 0)));
        boolean[] differs = {false};
        for (int i = 0; i < layers.size() && !differs[0]; i++) {
            past.forEachInLayer(
                    volume,
                    layers.get(i),
                    first,
                    key -> {
                        if (key.family() != Family.MAP || !key.owner().equals(inode)) {
                            return false;
                        }
                        long index = Keys.longAt(key.key(), Long.BYTES);
                        differs[0] =
                                ++steps > stepsMax
                                        || !Objects.equals(
                                                tables.chunkAt(older, index),
                                                tables.chunkAt(newer, index));
                        return !differs[0];
                    });
        }
        return differs[0];
    }

    private List<RemovalRow.Cut> cuts(InodeId file) {
        return tables.removal(file) instanceof RemovalRow row ? row.cuts() : List.of();
    }
}
