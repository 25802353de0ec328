package org.keelfs.metadata.lease.table;

import org.keelfs.lease.LeaseMode;
import org.keelfs.model.InodeId;

/**
 * A lease as the server reports it to the holder.
 *
 * @param mode NONE when nothing is held
 * @param generation increases across all grants of the table; 0 with NONE
 * @param since the highest epoch that was allocated before the session got the lease, in any mode.
 *     The session has held the lease without a gap while all higher epochs were allocated. For
 *     DIRECT it is the same for all holders, and dates from the grant to the first of them.
 */
public record LeaseState(InodeId inode, LeaseMode mode, long generation, long since) {
    public static LeaseState none(InodeId inode) {
        return new LeaseState(inode, LeaseMode.NONE, 0, 0);
    }
}
