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
     *     RECALL_OTHERS or RECALL_WRITER
     */
    void granted(long token, List<LeaseState> leases);

    /** Refuses a request because its session has ended, or is ending. */
    void refused(long token);

    /**
     * Record durably that the session has ended, then call {@link LeaseTable#onEvicted}. Only then
     * do other sessions get its leases.
     *
     * @param why the reason, for the log
     */
    void evict(SessionId session, String why);

    /**
     * Record durably that the session is suspended, then call {@link LeaseTable#onSuspended}. Only
     * after {@link LeaseTable#allowSuspension}.
     */
    default void suspend(SessionId session, String why) {
        evict(session, why);
    }

    /**
     * Aborts a request because its session has to resume first. The session then repeats the
     * request.
     */
    default void interrupted(long token) {
        refused(token);
    }

    /**
     * Whether a session has a valid reason for not yet returning its oldest recalled lease.
     *
     * @param progressed whether it holds WRITE, and reports progress since its last renewal
     * @param waitedNs time since the recall
     */
    default boolean excuses(SessionId session, InodeId inode, boolean progressed, long waitedNs) {
        return progressed;
    }
}
