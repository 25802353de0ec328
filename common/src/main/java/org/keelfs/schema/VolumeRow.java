package org.keelfs.schema;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.keelfs.model.InodeId;

/**
 * A volume: one file system with its own root directory and master key.
 *
 * @param id a number from 1, never reused
 * @param name unique in the cluster
 * @param chunkBytes 1 to 64 MiB, a power of two
 * @param replicas number of nodes that hold each chunk
 * @param keyring its master key, encrypted under the volume's password; must not be modified
 * @param root its root directory
 * @param owner the owner of a private volume, whose keyring is empty; null if the volume has a
 *     password
 * @param resizing nonzero while some chunks may have a different replica count; incremented with
 *     each change
 * @param replicasChosen whether a lower replica count was set although the cluster had enough nodes
 *     for {@link #SAFE_REPLICAS}
 * @param classes the disk classes for its chunks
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
        boolean replicasChosen,
        VolumeClasses classes) {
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
        this(id, name, chunkBytes, replicas, keyring, root, owner, 0, false, VolumeClasses.NONE);
    }

    /** A volume with a password. */
    public VolumeRow(
            int id, String name, int chunkBytes, int replicas, byte[] keyring, InodeId root) {
        this(id, name, chunkBytes, replicas, keyring, root, null);
    }

    /**
     * Returns whether this is a private volume, whose keys are stored only in its members' key
     * slots.
     */
    public boolean isPrivate() {
        return owner != null;
    }

    /** This private volume after a change of its keys. */
    public VolumeRow withOwner(VolumeOwner next) {
        return new VolumeRow(
                id,
                name,
                chunkBytes,
                replicas,
                keyring,
                root,
                next,
                resizing,
                replicasChosen,
                classes);
    }

    /** Returns a copy with another keyring. */
    public VolumeRow withKeyring(byte[] other) {
        return new VolumeRow(
                id,
                name,
                chunkBytes,
                replicas,
                other,
                root,
                owner,
                resizing,
                replicasChosen,
                classes);
    }

    /**
     * Returns a copy with another replica count for new chunks. The cluster's nodes determine
     * {@code replicasChosen}.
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
        return new VolumeRow(
                id, name, chunkBytes, count, keyring, root, owner, resizing, chosen, classes);
    }

    /**
     * Returns a copy which records that existing chunks have yet to be brought to the volume's
     * replica count.
     */
    public VolumeRow resized() {
        return withResizing(resizing + 1);
    }

    /** This row with another value of {@link #resizing()}. */
    public VolumeRow withResizing(int value) {
        return new VolumeRow(
                id,
                name,
                chunkBytes,
                replicas,
                keyring,
                root,
                owner,
                value,
                replicasChosen,
                classes);
    }

    /** This row with other disk classes. */
    public VolumeRow withClasses(VolumeClasses next) {
        return new VolumeRow(
                id,
                name,
                chunkBytes,
                replicas,
                keyring,
                root,
                owner,
                resizing,
                replicasChosen,
                next);
    }
}
