package org.keelfs.schema;

import org.jspecify.annotations.Nullable;
import org.keelfs.model.InodeId;

/**
 * A volume.
 *
 * @param id the number from 1, never used twice
 * @param name unique in the cluster
 * @param chunkBytes 1 to 64 MiB, a power of two
 * @param replicas nodes that hold each chunk
 * @param keyring its master key, encrypted under the volume's password; not to be changed
 * @param root its root directory
 * @param owner the owner of a private volume, whose keyring is empty; null: the volume has a
 *     password
 */
public record VolumeRow(
        int id,
        String name,
        int chunkBytes,
        int replicas,
        byte[] keyring,
        InodeId root,
        @Nullable VolumeOwner owner) {
    /** A volume with a password. */
    public VolumeRow(
            int id, String name, int chunkBytes, int replicas, byte[] keyring, InodeId root) {
        this(id, name, chunkBytes, replicas, keyring, root, null);
    }

    /** Whether only the slots of its members have its keys. */
    public boolean isPrivate() {
        return owner != null;
    }

    /** This private volume after a change of its keys. */
    public VolumeRow withOwner(VolumeOwner next) {
        return new VolumeRow(id, name, chunkBytes, replicas, keyring, root, next);
    }

    /** This volume as the holder of another keyring sees it. */
    public VolumeRow withKeyring(byte[] other) {
        return new VolumeRow(id, name, chunkBytes, replicas, other, root, owner);
    }
}
