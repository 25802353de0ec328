package org.keelfs.schema;

import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;

/**
 * Snapshots and their layers. A layer holds the old versions of rows that one snapshot keeps
 * (DESIGN, "Snapshots"). The inodes of a snapshot are read through the other tables: see {@link
 * InodeId#inSnapshot}.
 */
public interface SnapshotTables {
    /** The snapshots of a volume, the oldest first. Includes those that are being deleted. */
    List<SnapshotRow> of(int volume);

    /** The snapshots of all volumes, by volume and age. */
    List<SnapshotRow> all();

    /** The last snapshot number that was allocated, or 0. */
    int lastNumber(int volume);

    /**
     * Allocates at least this many snapshot numbers, and returns the last one, whose slot no
     * snapshot has. It may exceed {@link SnapshotRow#numberMax}.
     */
    default int drawNumbers(int volume, int count) {
        return drawNumbers(volume, count, Collections.emptySet());
    }

    /** As {@link #drawNumbers(int, int)}, but also skips the numbers with one of these slots. */
    int drawNumbers(int volume, int count, Set<Integer> avoided);

    /** Records a snapshot of the present rows. It has the highest number, and a free slot. */
    void add(SnapshotRow row);

    /**
     * Removes the name and the files of a snapshot from view. {@link #deleteStep} then frees its
     * rows.
     */
    void beginDeletion(SnapshotRow row, long nowMs);

    /** Begins the deletion of a snapshot, or only hides it if a held backup contains it. */
    void hideOrDelete(SnapshotRow row, long nowMs);

    /** Whether a session was suspended when the snapshot with this number was made. */
    boolean wasAbsent(int volume, int number, SessionId session);

    /** Whether the live rows of the volume are still those of this snapshot. */
    boolean isUnchanged(SnapshotRow row);

    /**
     * The bytes of files in the layer of a snapshot. Each saved chunk counts in full, up to the
     * space of its file. Nodes may share most of its sectors.
     */
    long heldBytes(SnapshotRow row);

    /** Bytes that a file took in a snapshot, or 0 if no layer has saved its inode. */
    long spaceOf(InodeId file, int snapshot);

    /** Makes a position a hole in all layers that have saved this chunk there. */
    void dropSaved(int volume, ChunkPosition at, ChunkId chunk);

    /** The encoded {@code BackupState}. Empty before the first backup. */
    byte[] backups();

    void putBackups(byte[] state);

    /**
     * Continues the deletion of a snapshot. Its row goes last.
     *
     * @param rowsMax old rows that this step moves or drops, at least 1
     * @return whether the snapshot is gone
     */
    boolean deleteStep(int volume, int number, int rowsMax);

    /**
     * Returns whether a snapshot shares the chunk at this index of a live file. If so, a writer
     * needs a copy of the chunk.
     */
    boolean shares(InodeId inode, long index);

    /**
     * Visits the chunks in the layer of a snapshot, by file. Each is one reference.
     *
     * @param action receives the file's inode number in the live volume
     */
    void forEachSavedChunk(SnapshotRow row, BiConsumer<InodeId, ChunkMapEntry> action);

    /** Receives the inodes that may differ between two snapshots. */
    @FunctionalInterface
    interface SavedInodeVisitor {
        /** Returns whether to go on. */
        boolean visit(InodeId inode, boolean chunksDiffer);
    }

    /**
     * Visits the inodes that have rows in the layers between two snapshots, in ascending order. All
     * other inodes are the same in both. May stop early to bound its work.
     *
     * @param to a newer snapshot, or 0 for the live volume
     * @return the last visited inode; null if no inode is left
     */
    @Nullable InodeId forEachSavedInode(
            int volume, int from, int to, InodeId after, SavedInodeVisitor visitor);

    /**
     * The old inode whose layer has this chunk at this position of a live or deleted file, or null.
     */
    @Nullable InodeId holderOf(ChunkPosition at, ChunkId chunk);

    /**
     * Checks the snapshots, their lists, their old rows and the index of these rows for
     * consistency.
     *
     * @param onRow may throw to end the check
     * @return the inconsistencies, each as a sentence fragment
     */
    List<String> check(Runnable onRow);

    @Nullable ScheduleRow schedule(int volume);

    /** The schedules of all volumes. A removed volume has none. */
    List<ScheduleRow> schedules();

    void putSchedule(ScheduleRow row);

    void deleteSchedule(int volume);

    /** The encoded state of a volume's mirror; empty if it has none. */
    byte[] mirror(int volume);

    /** Stores the state of a mirror, or deletes it and the policy if it is empty. */
    void putMirror(int volume, byte[] state);

    /** The encoded policy that a copy has received from its source; empty if it has none. */
    byte[] mirrorPolicy(int volume);

    void putMirrorPolicy(int volume, byte[] policy);
}
