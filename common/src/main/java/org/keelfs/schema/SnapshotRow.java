package org.keelfs.schema;

/**
 * A snapshot of a volume.
 *
 * @param number 1 to {@code InodeId.SNAPSHOT_MAX}, ascending in time, never used twice in a volume
 * @param name unique among the snapshots of the volume that are not being deleted
 * @param createdMs milliseconds since 1970
 * @param deleting its name and its files are gone. Older snapshots may still read its layer
 * @param scheduled the schedule has made it, and may delete it
 * @param call identifies the request that has made it; not to be changed
 */
public record SnapshotRow(
        int volume,
        int number,
        String name,
        long createdMs,
        boolean deleting,
        boolean scheduled,
        byte[] call) {
    /** Snapshots of one volume. As many again may be in deletion. */
    public static final int COUNT_MAX = 256;
}
