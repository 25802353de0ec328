package org.keelfs.namespace;

import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.model.ChunkId;
import org.keelfs.schema.Counter;
import org.keelfs.schema.Tables;

/** The state of tables that were restored from an older copy (DESIGN, "A restored database"). */
public final class Restores {
    private Restores() {}

    /**
     * Whether the rows may name other nodes than those with the replicas. Nothing is deleted then.
     */
    public static boolean isPending(Tables tables) {
        return tables.counter(Counter.RESTORE) != 0;
    }

    /**
     * Why no session may use this chunk, or null. Nodes that have dropped a chunk would seal it as
     * empty, and readers would get zeros.
     */
    public static @Nullable Errno refusal(Tables tables, ChunkId chunk) {
        if (chunk.value() > tables.counter(Counter.RESTORED_CHUNK)) {
            return null;
        }
        if (chunk.value() > tables.counter(Counter.SEARCHED_CHUNK)) {
            return Errno.EAGAIN;
        }
        return tables.isMissing(chunk) ? Errno.EIO : null;
    }
}
