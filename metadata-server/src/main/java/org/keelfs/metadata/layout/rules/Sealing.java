package org.keelfs.metadata.layout.rules;

import org.jspecify.annotations.Nullable;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;
import org.keelfs.register.Hint;

/**
 * The one sealer of a chunk in an epoch (rule R3). Kept in memory only: after a restart the chunk
 * gets a fresh epoch.
 *
 * @param epoch the epoch
 * @param sealer the session that seals
 * @param inode the file of the sealer's request; a frozen chunk is in several files
 * @param sinceNs when the session was told to seal
 * @param hint handed over by the writer before (R4), or null
 * @param timeouts seals of this chunk just before it that were ended for taking too long
 */
public record Sealing(
        long epoch,
        SessionId sealer,
        InodeId inode,
        long sinceNs,
        @Nullable Hint hint,
        int timeouts) {}
