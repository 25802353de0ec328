package org.keelfs.schema;

import java.util.List;
import org.keelfs.model.InodeId;

/**
 * A snapshot of a volume.
 *
 * @param number 1 to {@link #numberMax}, ascending in time, never reused within a volume
 * @param name unique among the snapshots of the volume that are not being deleted
 * @param createdMs milliseconds since 1970
 * @param deleting whether it is being deleted. Its name and files are then gone, but older
 *     snapshots may still read its layer of old rows
 * @param scheduled whether the schedule created it, and may therefore delete it
 * @param call identifies the request that created it; must not be modified
 * @param holds if not empty, the snapshot is hidden and is kept only for these backup holds
 */
public record SnapshotRow(
        int volume,
        int number,
        String name,
        long createdMs,
        boolean deleting,
        boolean scheduled,
        byte[] call,
        List<Long> holds) {
    /**
     * Maximum number of snapshots of one volume. The same number again may be undergoing deletion.
     */
    public static final int COUNT_MAX = 256;

    /** Lasts 31 years at one snapshot a second, and leaves a bit for a flag in the layer list. */
    private static final int NUMBER_MAX = 1_000_000_000;

    /** The highest number of a snapshot. An older server would take a number for a slot. */
    public static int numberMax(NamespaceTables tables) {
        return MetadataFormat.isNewest(tables) ? NUMBER_MAX : InodeId.SLOT_MAX;
    }

    /** A snapshot that is not hidden. */
    public SnapshotRow(
            int volume,
            int number,
            String name,
            long createdMs,
            boolean deleting,
            boolean scheduled,
            byte[] call) {
        this(volume, number, name, createdMs, deleting, scheduled, call, List.of());
    }

    /**
     * Returns whether the snapshot is kept only for backups. No client can access it, not even by
     * inode number.
     */
    public boolean isHidden() {
        return !holds.isEmpty();
    }

    /** Whether it has a name and files. */
    public boolean isVisible() {
        return !deleting && !isHidden();
    }

    /** Whether it keeps rows for a backup. */
    public boolean isHeld() {
        return !deleting && isHidden();
    }
}
