package org.keelfs.namespace;

import org.jspecify.annotations.Nullable;
import org.keelfs.base.Errno;
import org.keelfs.model.ChunkId;
import org.keelfs.schema.Counter;
import org.keelfs.schema.Tables;

/**
 * Guards the use of metadata tables that were restored from an older copy, and so may not match the
 * storage nodes (DESIGN, "A restored database").
 */
public final class Restores {
    private Restores() {}

    /**
     * Returns whether the rows may still name other nodes than those that hold the replicas.
     * Nothing is deleted in this state.
     */
    public static boolean isPending(Tables tables) {
        return tables.counter(Counter.RESTORE) != 0;
    }

    /**
     * Returns the error that prevents sessions from using this chunk, or null. Without this check,
     * nodes that have dropped the chunk would seal it as empty, and readers would get zeros.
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
