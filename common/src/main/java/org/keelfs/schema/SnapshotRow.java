package org.keelfs.schema;

import java.util.List;

/**
 * A snapshot of a volume.
 *
 * @param number 1 to {@code InodeId.SNAPSHOT_MAX}, ascending in time, never used twice in a volume
 * @param name unique among the snapshots of the volume that are not being deleted
 * @param createdMs milliseconds since 1970
 * @param deleting its name and its files are gone. Older snapshots may still read its layer
 * @param scheduled the schedule has made it, and may delete it
 * @param call identifies the request that has made it; not to be changed
 * @param holds not empty: the snapshot is hidden, and stays only for these holds of backups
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
    /** Snapshots of one volume. As many again may be in deletion. */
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

    /** Whether only backups need it. No client sees it, also not by the numbers of its inodes. */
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
