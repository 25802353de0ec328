package org.keelfs.register;

import org.keelfs.model.ChunkId;
import org.keelfs.model.ReplicaSet;
import org.keelfs.model.SectorRun;
import org.keelfs.model.SessionId;

/**
 * The permission of a session to use one chunk in one epoch.
 *
 * @param whole all sectors of the chunk
 * @param session the session that has the permission
 */
public record ChunkGrant(
        ChunkId chunk, long epoch, ReplicaSet set, SectorRun whole, Mode mode, SessionId session) {
    /** The access that the lease on the file allows. */
    public enum Mode {
        /** Read. The epoch has no writer. */
        READ,
        /** Read and write. No other session uses the epoch. */
        WRITE,
        /** Read and write with the rounds of rule R8, while other sessions may do the same. */
        SHARED
    }
}
