package org.keelfs.metadata.layout.rules;

import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.model.NodeId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.namespace.Evicted;
import org.keelfs.schema.ChunkMapEntry;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.GarbageRow;
import org.keelfs.schema.NodeRow;
import org.keelfs.schema.Tables;

/**
 * Decides which chunks are fenced against evicted sessions, and when (R11). Fencing makes a
 * majority of the replicas promise a new epoch, so that the evicted session can no longer write.
 * The driver runs a {@link org.keelfs.register.FenceRound} for each chunk, and records {@link
 * ChunkChange.Fenced}. Confined to its driver.
 */
public class Fences {
    /**
     * Maximum number of rows that one call reads. The remaining chunks of a longer file are fenced
     * as garbage.
     */
    private static final int ROWS_MAX = 4096;

    /** Rows of garbage that one call reads. */
    private static final int PAGE_ROWS = 1_024;

    /** Maximum number of garbage chunks being fenced at once. Each fence calls every replica. */
    private static final int GARBAGE_MAX = 64;

    private final Epochs epochs;
    private final Set<ChunkId> fencing = new LinkedHashSet<>();

    /** Id of the last garbage chunk that was checked. */
    private long cursor;

    public Fences(Epochs epochs) {
        this.epochs = epochs;
    }

    /**
     * Returns the fences that must complete before a truncation or a clone changes the chunks of
     * this file. Without them, a write of an evicted session would be acknowledged and lost.
     *
     * @return new epochs, which the driver records and syncs before it runs the rounds
     */
    public List<ChunkChange> beforeChange(Tables tables, InodeId file) {
        List<ChunkChange> fences = new ArrayList<>();
        List<NodeId> gone = null;
        for (ChunkMapEntry position : tables.chunksFrom(file, 0, ROWS_MAX)) {
            ChunkRow chunk = tables.chunk(position.chunk());
            if (chunk == null || !Evicted.couldReach(tables, chunk)) {
                continue;
            }
            if (gone == null) {
                gone = tables.nodes().stream().filter(NodeRow::gone).map(NodeRow::id).toList();
            }
            if (hasMajority(chunk.replicas(), gone)) {
                fences.add(new ChunkChange.Fence(chunk.id(), epochs.draw()));
            }
        }
        return fences;
    }

    /**
     * Whether a majority of the set is left. Without one a fence could never complete, and the
     * evicted session cannot reach a majority either.
     */
    private static boolean hasMajority(ReplicaSet set, List<NodeId> gone) {
        return set.size() - gone.stream().filter(set::contains).count() >= set.majority();
    }

    /** Whether the nodes may delete this chunk now. */
    public boolean mayDrop(GarbageRow row) {
        return !row.awaitsFence();
    }

    /**
     * Returns the next garbage chunks to fence, each in a new epoch. Each call resumes after the
     * previous one, so that chunks on unreachable nodes do not block the others.
     */
    public List<ChunkRow> nextGarbage(Tables tables) {
        List<ChunkRow> next = new ArrayList<>();
        List<GarbageRow> rows = tables.garbageAfter(cursor, PAGE_ROWS);
        for (GarbageRow row : rows) {
            if (fencing.size() >= GARBAGE_MAX) {
                return next;
            }
            cursor = row.chunk().value();
            if (!mayDrop(row) && fencing.add(row.chunk())) {
                next.add(row.inEpoch(epochs.draw()));
            }
        }
        cursor = rows.size() < PAGE_ROWS ? 0 : cursor;
        return next;
    }

    /** The round for a chunk of {@link #nextGarbage} has ended, with or without success. */
    public void onRoundEnded(ChunkId chunk) {
        fencing.remove(chunk);
    }
}
