package org.keelfs.metadata.layout.rules;

import org.jspecify.annotations.Nullable;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;
import org.keelfs.register.Hint;

/**
 * A seal in progress, which names the only sealer of a chunk in an epoch (rule R3). Kept in memory
 * only, so after a restart the chunk gets a new epoch.
 *
 * @param epoch the epoch being sealed
 * @param sealer the session that seals
 * @param inode the file of the sealer's request; a frozen chunk is in several files
 * @param sinceNs when the session was told to seal
 * @param hint handed over by the previous writer (R4), or null
 * @param timeouts number of immediately preceding seals of this chunk that timed out
 */
public record Sealing(
        long epoch,
        SessionId sealer,
        InodeId inode,
        long sinceNs,
        @Nullable Hint hint,
        int timeouts) {}
