package org.keelfs.metadata.lock.table;

import org.keelfs.metadata.lease.table.RecallEffects;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;

/**
 * Outputs of the lock table. The driver carries them out after the input. Messages may get lost:
 * waiting sessions ask again from time to time.
 */
public interface LockEffects extends RecallEffects {

    /** Another session has returned its delegation, so this session may ask again. */
    void askAgain(SessionId session, InodeId inode);

    /**
     * A wait of the session is over.
     *
     * @param granted whether the session has the lock. If not, the session asks again and learns
     *     the reason.
     */
    void waitEnded(SessionId session, InodeId inode, long waiter, boolean granted);
}
