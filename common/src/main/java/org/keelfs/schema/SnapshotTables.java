package org.keelfs.schema;

import java.util.List;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.InodeId;

/**
 * Snapshots and their layers of old rows (DESIGN, "Snapshots"). The other tables answer for the
 * inodes of a snapshot too: see {@link InodeId#inSnapshot}.
 */
public interface SnapshotTables {
    /** The snapshots of a volume, the oldest first. Includes those that are being deleted. */
    List<SnapshotRow> of(int volume);

    /** The snapshots of all volumes, by volume and age. */
    List<SnapshotRow> all();

    /** Takes this many numbers for snapshots, and returns the last one. It may exceed the limit. */
    int drawNumbers(int volume, int count);

    /** Records a snapshot of the present rows. Its number is above those of all others. */
    void add(SnapshotRow row);

    /** Takes the name and the files of a snapshot away. {@link #deleteStep} frees its rows. */
    void beginDeletion(SnapshotRow row, long nowMs);

    /** The same, but a snapshot that a held backup has is only hidden. */
    void hideOrDelete(SnapshotRow row, long nowMs);

    /** Whether the live rows of the volume are still those of this snapshot. */
    boolean isUnchanged(SnapshotRow row);

    /**
     * The bytes of files in the layer of a snapshot. Each saved chunk counts in full, up to the
     * space of its file. Nodes may share most of its sectors.
     */
    long heldBytes(SnapshotRow row);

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
     * Whether a snapshot shares this position of a live file. A writer then needs a copy of the
     * chunk.
     */
    boolean shares(InodeId inode, long index);

    /**
     * Visits the chunks in the layer of a snapshot, by file. Each is one reference.
     *
     * @param action gets the live number of the file
     */
    void forEachSavedChunk(SnapshotRow row, BiConsumer<InodeId, ChunkMapEntry> action);

    /** Takes an inode that may differ between two snapshots. */
    @FunctionalInterface
    interface SavedInodeVisitor {
        /** Returns whether to go on. */
        boolean visit(InodeId inode, boolean chunksDiffer);
    }

    /**
     * Visits the inodes that have rows in the layers between two snapshots, in ascending order. All
     * other inodes are the same in both. May stop early to bound its work.
     *
     * @param to a younger snapshot; 0: the live volume
     * @return the last visited inode; null if no inode is left
     */
    @Nullable InodeId forEachSavedInode(
            int volume, int from, int to, InodeId after, SavedInodeVisitor visitor);

    /**
     * The old inode whose layer has this chunk at this position of a live or deleted file, or null.
     */
    @Nullable InodeId holderOf(ChunkPosition at, ChunkId chunk);

    /**
     * Compares the snapshots, their lists, their old rows and the index of these.
     *
     * @param onRow may throw to end the check
     * @return the contradictions, each as half a sentence
     */
    List<String> check(Runnable onRow);

    @Nullable ScheduleRow schedule(int volume);

    /** The schedules of all volumes. A removed volume has none. */
    List<ScheduleRow> schedules();

    void putSchedule(ScheduleRow row);

    void deleteSchedule(int volume);
}
