package org.keelfs.it.sim;

import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.register.ChunkSession;
import org.keelfs.register.Hint;
import org.keelfs.register.Membership;
import org.keelfs.register.WholeChunk;
import org.keelfs.schema.ChunkRow;

/**
 * The metadata server's reply to a client's request for the layout of the chunk.
 *
 * @param refusal null if the request succeeded
 * @param chunk null if there are no replicas
 * @param hint for the client that seals the chunk
 * @param before for a writer that continues in the epoch of the previous writer
 * @param origin of a copy that is not recorded OPEN
 * @param pack the erasure-coded chunk (pack) that holds the chunk or underlies it, or 0
 */
record SimLayout(
        @Nullable Errno refusal,
        @Nullable ChunkRow chunk,
        @Nullable Hint hint,
        @Nullable WholeChunk before,
        Membership.@Nullable CopySource origin,
        long pack) {
    static SimLayout refused(Errno errno) {
        return new SimLayout(errno, null, null, null, null, 0);
    }

    /**
     * The membership in the capability for a round.
     *
     * @param of session of the round, null for a seal
     * @param current whether the session uses this layout
     */
    Membership membership(@Nullable ChunkSession of, boolean current) {
        if (chunk == null || (of != null && !of.grant().chunk().equals(chunk.id()))) {
            return new Membership(true, 0, 0, null);
        }
        boolean created = current && chunk.epoch() == chunk.createdEpoch();
        return new Membership(true, chunk.membersSince(), created ? chunk.epoch() : 0, origin);
    }
}
