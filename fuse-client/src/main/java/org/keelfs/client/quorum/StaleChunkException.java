package org.keelfs.client.quorum;

import org.keelfs.model.ChunkId;

/**
 * Signals that the epoch of a write has ended, and that no other session has held the lease in the
 * meantime. The same plaintext may therefore be encrypted and sent again under a new timestamp in
 * the new epoch (R6).
 */
public final class StaleChunkException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    public StaleChunkException(ChunkId chunk, long epoch) {
        super("epoch " + epoch + " of " + chunk + " has passed", null, false, false);
    }
}
