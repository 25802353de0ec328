package org.keelfs.schema;

import org.keelfs.model.InodeId;

/**
 * A volume whose rows are being deleted ({@code VolumeRemovals} in the metadata server).
 *
 * @param volume without its keyring
 * @param directory where the next step continues
 * @param position the entries of that directory up to this position are deleted
 * @param removedInodes so far
 */
public record RemovedVolumeRow(
        VolumeRow volume, InodeId directory, long position, long removedInodes) {
    /** A removal that has yet to begin. */
    public static RemovedVolumeRow of(VolumeRow volume) {
        return new RemovedVolumeRow(volume.withKeyring(new byte[0]), volume.root(), 0, 0);
    }
}
