package org.keelfs.metadata.layout.rules;

import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.register.Hint;
import org.keelfs.register.WholeChunk;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.PackedChunkRow;

/**
 * The reply to a session's request for one chunk.
 *
 * @param refusal the error if the request was refused, otherwise null
 * @param chunk the chunk in the epoch that the session may use; null if no chunk exists, in which
 *     case the range reads as zeros
 * @param hint the last writer's hint, for a session that must seal the chunk in this epoch; may be
 *     null
 * @param before the state that the previous writer left, for a writer that continues in its epoch;
 *     may be null
 * @param packed set instead of {@code chunk} if the chunk is erasure-coded and has no replicas
 */
public record ChunkResult(
        @Nullable Errno refusal,
        @Nullable ChunkRow chunk,
        @Nullable Hint hint,
        @Nullable WholeChunk before,
        @Nullable PackedChunkRow packed) {
    static final ChunkResult ABSENT = new ChunkResult(null, null, null, null);

    /** Creates a reply that does not refer to a packed chunk. */
    public ChunkResult(
            @Nullable Errno refusal,
            @Nullable ChunkRow chunk,
            @Nullable Hint hint,
            @Nullable WholeChunk before) {
        this(refusal, chunk, hint, before, null);
    }

    static ChunkResult of(PackedChunkRow packed) {
        return new ChunkResult(null, null, null, null, packed);
    }

    static ChunkResult refused(Errno why) {
        return new ChunkResult(why, null, null, null);
    }

    static ChunkResult of(ChunkRow chunk, @Nullable Hint hint) {
        return new ChunkResult(null, chunk, chunk.opened() ? null : hint, null);
    }

    static ChunkResult takenOver(ChunkRow chunk, WholeChunk before) {
        return new ChunkResult(null, chunk, null, before);
    }
}
