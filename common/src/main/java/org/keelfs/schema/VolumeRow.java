package org.keelfs.schema;

import java.util.List;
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
 * @param resizing not 0: some chunks may have another number of replicas. Grows with each change
 * @param replicasChosen whether that number was set in a cluster that had nodes for {@link
 *     #SAFE_REPLICAS}
 */
public record VolumeRow(
        int id,
        String name,
        int chunkBytes,
        int replicas,
        byte[] keyring,
        InodeId root,
        @Nullable VolumeOwner owner,
        int resizing,
        boolean replicasChosen) {
    /** The fewest replicas of which a majority survives a lost node. */
    public static final int SAFE_REPLICAS = 3;

    /** A new volume. */
    public VolumeRow(
            int id,
            String name,
            int chunkBytes,
            int replicas,
            byte[] keyring,
            InodeId root,
            @Nullable VolumeOwner owner) {
        this(id, name, chunkBytes, replicas, keyring, root, owner, 0, false);
    }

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
        return new VolumeRow(
                id, name, chunkBytes, replicas, keyring, root, next, resizing, replicasChosen);
    }

    /** This volume as the holder of another keyring sees it. */
    public VolumeRow withKeyring(byte[] other) {
        return new VolumeRow(
                id, name, chunkBytes, replicas, other, root, owner, resizing, replicasChosen);
    }

    /**
     * This volume with a number of replicas for its new chunks, set in a cluster of these nodes.
     */
    public VolumeRow withReplicas(int count, List<NodeRow> nodes) {
        boolean chosen =
                count < SAFE_REPLICAS
                        && nodes.stream()
                                        .filter(node -> !node.gone())
                                        .map(NodeRow::name)
                                        .distinct()
                                        .count()
                                >= SAFE_REPLICAS;
        return new VolumeRow(id, name, chunkBytes, count, keyring, root, owner, resizing, chosen);
    }

    /** This volume while its chunks have yet to get its number of replicas. */
    public VolumeRow resized() {
        return withResizing(resizing + 1);
    }

    /** This row with another value of {@link #resizing()}. */
    public VolumeRow withResizing(int value) {
        return new VolumeRow(
                id, name, chunkBytes, replicas, keyring, root, owner, value, replicasChosen);
    }
}
