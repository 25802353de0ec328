package org.keelfs.client.transfer;

import org.jspecify.annotations.Nullable;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.wire.proto.SnapshotProto.SnapshotValue;

/**
 * The source and target of a restore, and whether it may overwrite and remove files.
 *
 * @param path the source path in the snapshot
 * @param to the target path in the live volume
 * @param undo a snapshot of the volume from before the restore; null if the caller has no
 *     permission to create one, or if the target does not exist yet
 * @param force whether files may be overwritten without such a snapshot
 */
public record RestoreOptions(
        SnapshotValue from,
        EntryPath path,
        EntryPath to,
        @Nullable SnapshotValue undo,
        boolean force) {
    boolean isInPlace() {
        return path.equals(to);
    }

    boolean overwrites() {
        return undo != null || force;
    }

    /** Returns whether the restore removes entries that the snapshot lacks. */
    boolean removes() {
        return undo != null && isInPlace();
    }
}
