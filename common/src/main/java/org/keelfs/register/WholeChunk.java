package org.keelfs.register;

import org.jspecify.annotations.Nullable;
import org.keelfs.model.ChunkId;

/**
 * Describes a chunk whose replicas have all received every write. The holder of WRITE hands this
 * over with its lease (R4).
 *
 * @param epoch the epoch in which the chunk was written
 * @param digest digest of every replica, or null if the writer does not know it
 * @param counter upper bound for the counters of the epoch's timestamps, or 0 if the writer does
 *     not give one, in which case no other writer may continue in the epoch
 * @param sectors number of sectors written in the epoch, tracked because each key may encrypt only
 *     a limited number
 */
public record WholeChunk(
        ChunkId chunk, long epoch, @Nullable Digest digest, long counter, long sectors) {
    /** Creates a hand-over after which no other writer may continue in this epoch. */
    public static WholeChunk forReaders(ChunkId chunk, long epoch, @Nullable Digest digest) {
        return new WholeChunk(chunk, epoch, digest, 0, 0);
    }
}
