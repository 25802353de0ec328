package org.keelfs.metadata.layout.rules;

import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.register.Hint;
import org.keelfs.register.WholeChunk;
import org.keelfs.schema.ChunkRow;
import org.keelfs.schema.PackedChunkRow;

/**
 * The answer to a session's request for one chunk.
 *
 * @param refusal why there is no answer; null where there is one
 * @param chunk the chunk in the epoch that the session may use; null where there is none, which
 *     reads as zeros
 * @param hint for the session that is to seal the chunk in this epoch; null where there is none
 * @param before for a writer that goes on in the epoch of the last one; null where there is none
 * @param packed in the place of {@code chunk}: a chunk without replicas
 */
public record ChunkAnswer(
        @Nullable Errno refusal,
        @Nullable ChunkRow chunk,
        @Nullable Hint hint,
        @Nullable WholeChunk before,
        @Nullable PackedChunkRow packed) {
    static final ChunkAnswer ABSENT = new ChunkAnswer(null, null, null, null);

    /** An answer that is no packed chunk. */
    public ChunkAnswer(
            @Nullable Errno refusal,
            @Nullable ChunkRow chunk,
            @Nullable Hint hint,
            @Nullable WholeChunk before) {
        this(refusal, chunk, hint, before, null);
    }

    static ChunkAnswer of(PackedChunkRow packed) {
        return new ChunkAnswer(null, null, null, null, packed);
    }

    static ChunkAnswer refused(Errno why) {
        return new ChunkAnswer(why, null, null, null);
    }

    static ChunkAnswer of(ChunkRow chunk, @Nullable Hint hint) {
        return new ChunkAnswer(null, chunk, chunk.opened() ? null : hint, null);
    }

    static ChunkAnswer takenOver(ChunkRow chunk, WholeChunk before) {
        return new ChunkAnswer(null, chunk, null, before);
    }
}
