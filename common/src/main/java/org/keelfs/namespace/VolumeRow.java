package org.keelfs.namespace;

import org.keelfs.model.InodeId;

/**
 * A volume.
 *
 * @param id from 1, never used twice
 * @param name unique in the cluster
 * @param chunkBytes 1 to 64 MiB, a power of two
 * @param replicas nodes that hold each chunk
 * @param keyring its master key, encrypted under the volume's password; not to be changed
 * @param root its root directory
 */
public record VolumeRow(
        int id, String name, int chunkBytes, int replicas, byte[] keyring, InodeId root) {

    /** This volume as the holder of another keyring sees it. */
    public VolumeRow withKeyring(byte[] other) {
        return new VolumeRow(id, name, chunkBytes, replicas, other, root);
    }
}
