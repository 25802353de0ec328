package org.keelfs.register;

import org.jspecify.annotations.Nullable;

/**
 * Stands for the contents of a chunk between two writes, as one {@link ChunkSession} sees them.
 * Versions are compared by identity, so that nothing learned under one lease applies under the next
 * (R14). Immutable.
 */
public final class ChunkVersion {
    private final @Nullable Digest digest;

    ChunkVersion(@Nullable Digest digest) {
        this.digest = digest;
    }

    /** The digest of the contents, or null if only the replicas know it. */
    public @Nullable Digest digest() {
        return digest;
    }
}
