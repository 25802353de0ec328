package org.keelfs.client.quorum;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.keelfs.base.TransferProgress;
import org.keelfs.model.ChunkId;
import org.keelfs.model.ChunkPosition;
import org.keelfs.model.InodeId;
import org.keelfs.register.ReadRound;
import org.keelfs.wire.proto.MetadataProto.Layout;
import org.keelfs.wire.proto.MetadataProto.LayoutWant;
import org.keelfs.wire.proto.MetadataProto.UnusedChunk;
import org.keelfs.wire.proto.PackProto.PackGrant;

/**
 * What the quorum code needs from the metadata server and the mount's session, which is reached
 * through client.meta. This is mainly layouts: the replicas, epoch, key and capabilities of a
 * chunk.
 */
public interface LayoutSource {
    /**
     * Fetches layouts in one call, in the order of the requests. Fails with an FsException.
     *
     * @param wants at most {@link org.keelfs.wire.MessageLimits#LAYOUTS_MAX}
     */
    CompletableFuture<List<Layout>> layouts(List<LayoutWant> wants);

    /**
     * Fetches the erasure-coded chunk (pack) at a position, with capabilities for its fragments. A
     * refusal is returned as an errno in the reply.
     */
    CompletableFuture<PackGrant> openPack(ChunkPosition at, long pack);

    /**
     * Reports a chunk as OPEN in an epoch. Returns false when the epoch is not current any more.
     */
    CompletableFuture<Boolean> sealed(ChunkId chunk, long epoch);

    /**
     * Returns the inode numbers of the next files that this mount will create. An empty list means
     * that no spare chunks are prepared for them.
     */
    default List<InodeId> nextInodes(int count) {
        return List.of();
    }

    /** Gives spare chunks back, at most {@link org.keelfs.wire.MessageLimits#LAYOUTS_MAX}. */
    default CompletableFuture<?> discard(List<UnusedChunk> chunks) {
        return CompletableFuture.completedFuture(null);
    }

    /** The mount's session number, for timestamps. */
    long session();

    /** Server time, milliseconds since 1970, for the expiry of capabilities. */
    long serverTimeMs();

    /**
     * Whether the WRITE lease of this inode is still held. Only then may a write be repeated under
     * a new epoch (R6).
     */
    boolean mayRewrite(InodeId inode);

    /**
     * Whether a lease is held that allows asking for a layout: WRITE for writing, otherwise any
     * lease.
     */
    boolean isLeased(InodeId inode, boolean forWriting);

    /** The lease that is held now. A later lease of the inode does not make it valid again. */
    ReadRound.ReadLease lease(InodeId inode);

    /**
     * Returns the transfer progress of all connections of this mount. All are relevant, because a
     * layout may wait for commands, which may in turn wait for data.
     */
    default TransferProgress progress() {
        return TransferProgress.NONE;
    }

    /** Whether the metadata server refuses this client. The nodes then refuse it too. */
    default boolean isRefused() {
        return false;
    }

    /**
     * Called before the mount uses timestamp counters up to this one, which no successor may use.
     */
    default void reserveCounters(long bound) {}
}
