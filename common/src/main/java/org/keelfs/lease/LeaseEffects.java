package org.keelfs.lease;

import java.util.List;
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
}
