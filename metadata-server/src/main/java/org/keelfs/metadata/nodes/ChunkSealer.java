package org.keelfs.metadata.nodes;

import java.util.concurrent.CompletableFuture;
import org.keelfs.register.Digest;
import org.keelfs.wire.proto.MetadataProto.MoveChunkRequest;

/**
 * Runs the metadata server's own seals, outside its executor. A sealer decides the contents of all
 * replicas, so a storage node must never be one.
 */
public interface ChunkSealer {
    /**
     * Completes on any thread, with the digest of the sealed replicas. Call it only once for a
     * chunk and epoch (R3). A cancellation ends the seal.
     *
     * @param plan with capabilities of this server
     */
    CompletableFuture<Digest> seal(MoveChunkRequest plan);
}
