package org.keelfs.schema;

import java.util.List;

/**
 * A snapshot of a volume.
 *
 * @param number 1 to {@code InodeId.SNAPSHOT_MAX}, ascending in time, never reused within a volume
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
