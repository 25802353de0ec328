package org.keelfs.schema;

import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.model.ReplicaSet;

/**
 * An unreferenced chunk that the storage nodes still have to delete.
 *
 * @param chunk its id
 * @param fence whether it must be fenced first, because an evicted session could still access it
 *     (R11)
 * @param fencedEpoch epoch of that fence once a majority has promised it; 0 before that, or if no
 *     fence is needed
 * @param epoch the chunk's last epoch
 * @param replicas nodes that may still have it
 */
public record GarbageRow(
        ChunkId chunk, boolean fence, long fencedEpoch, long epoch, ReplicaSet replicas) {
    /** Returns the row that schedules the deletion of a chunk's stored bytes. */
    public static GarbageRow of(ChunkRow chunk) {
        return new GarbageRow(chunk.id(), chunk.exposed(), 0, chunk.epoch(), chunk.replicas());
    }

    /** Whether a majority has to promise a fresh epoch before a node may drop it. */
    public boolean awaitsFence() {
        return fence && fencedEpoch == 0;
    }

    /**
     * Returns a chunk row in the epoch of the fence. The chunk no longer belongs to a file, so the
     * root inode is used as a placeholder.
     */
    public ChunkRow inEpoch(long freshEpoch) {
        return ChunkRow.created(chunk, InodeId.ROOT, 0, epoch, new byte[0], replicas, 0)
                .withEpoch(freshEpoch);
    }

    /** Records that the chunk is fenced in this epoch and is ready to be dropped. */
    public GarbageRow withFence(long fenceEpoch) {
        return new GarbageRow(chunk, fence, fenceEpoch, epoch, replicas);
    }

    /**
     * Returns the row with the nodes that still have to delete the chunk. If none is left, the row
     * is deleted instead.
     */
    public GarbageRow withReplicas(ReplicaSet left) {
        return new GarbageRow(chunk, fence, fencedEpoch, epoch, left);
    }

    /**
     * Returns a node's floor after the deletion, which is the epoch up to which it refuses requests
     * for unknown chunks. Every deletion raises the floor, because the chunk's first writer, if
     * evicted later, could otherwise recreate the chunk. The cost is that a new chunk needs a seal
     * if its first write arrives after the deletion of a newer chunk.
     */
    public long floor() {
        return Math.max(fencedEpoch, epoch);
    }
}
