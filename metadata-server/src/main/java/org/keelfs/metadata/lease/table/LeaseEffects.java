package org.keelfs.metadata.lease.table;

import java.util.List;
import org.keelfs.model.InodeId;
import org.keelfs.model.SessionId;

/**
 * Outputs of the lease table. The driver carries them out in this order, before its next input. No
 * output calls back into the table.
 */
public interface LeaseEffects extends RecallEffects {

    /**
     * The request may continue.
     *
     * @param leases one for each need of the request, in the same order; mode NONE for
     *     RECALL_OTHERS
     */
    void granted(long token, List<LeaseState> leases);

    /** The session of the request has ended, or is ending. */
    void refused(long token);

    /**
     * Record durably that the session is over, then call {@link LeaseTable#onEvicted}. Only then
     * other sessions get its leases.
     *
     * @param why for the log
     */
    void evict(SessionId session, String why);

    /**
     * Record durably that the session is suspended, then call {@link LeaseTable#onSuspended}. Only
     * after {@link LeaseTable#allowSuspension}.
     */
    default void suspend(SessionId session, String why) {
        evict(session, why);
    }

    /** The session of the request has to resume, and asks again then. */
    default void interrupted(long token) {
        refused(token);
    }

    /**
     * Whether a session has a reason to keep its oldest recalled lease.
     *
     * @param progressed whether it holds WRITE, and claims progress since its last renewal
     * @param waitedNs since the recall
     */
    default boolean excuses(SessionId session, InodeId inode, boolean progressed, long waitedNs) {
        return progressed;
    }
}
