package org.keelfs.schema;

import org.keelfs.model.ChunkId;
import org.keelfs.model.InodeId;
import org.keelfs.model.ReplicaSet;

/**
 * A chunk without references that the nodes still have to delete.
 *
 * @param chunk its id
 * @param fence whether it is fenced first, because an evicted session could still reach it (R11)
 * @param fencedEpoch epoch of that fence once a majority has promised it; 0 before, and when no
 *     fence is needed
 * @param epoch the chunk's last epoch
 * @param replicas nodes that may still have it
 */
public record GarbageRow(
        ChunkId chunk, boolean fence, long fencedEpoch, long epoch, ReplicaSet replicas) {
    /** The row that orders the deletion of a chunk's stored bytes. */
    public static GarbageRow of(ChunkRow chunk) {
        return new GarbageRow(chunk.id(), chunk.exposed(), 0, chunk.epoch(), chunk.replicas());
    }

    /** Whether a majority has to promise a fresh epoch before a node may drop it. */
    public boolean awaitsFence() {
        return fence && fencedEpoch == 0;
    }

    /**
     * The chunk in the epoch of its fence. The chunk has no file any more: the root stands for it.
     */
    public ChunkRow inEpoch(long freshEpoch) {
        return ChunkRow.created(chunk, InodeId.ROOT, 0, epoch, new byte[0], replicas, 0)
                .withEpoch(freshEpoch);
    }

    /** The chunk is ready to be dropped under this epoch. */
    public GarbageRow withFence(long fenceEpoch) {
        return new GarbageRow(chunk, fence, fenceEpoch, epoch, replicas);
    }

    /**
     * The chunk with the nodes that are left. Without any node left, the row is deleted instead.
     */
    public GarbageRow withReplicas(ReplicaSet left) {
        return new GarbageRow(chunk, fence, fencedEpoch, epoch, left);
    }

    /**
     * The floor of a node after the deletion. Every deletion raises the floor. Otherwise the first
     * writer of the chunk, evicted later, could bring the chunk back. The price: a new chunk needs
     * a seal if its first write comes after the deletion of a younger chunk.
     */
    public long floor() {
        return Math.max(fencedEpoch, epoch);
    }
}
