package org.keelfs.client.transfer;

import org.jspecify.annotations.Nullable;
import org.keelfs.client.volume.EntryPath;
import org.keelfs.wire.proto.SnapshotProto.SnapshotValue;

/**
 * The source and the target of a restore, and its rights to overwrite and remove.
 *
 * @param path in the snapshot
 * @param to in the live volume
 * @param undo has the volume as it was before the restore; null without the right to make one, and
 *     if the target does not exist yet
 * @param force the caller lets files be overwritten without such a snapshot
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

    /** Whether names go that the snapshot lacks. */
    boolean removes() {
        return undo != null && isInPlace();
    }
}
