package org.keelfs.metadata.lease.table;

import org.keelfs.lease.LeaseMode;
import org.keelfs.model.Leasable;
import org.keelfs.model.SessionId;

/** Sends the recalls of the lease table. */
public interface RecallEffects {
    /**
     * Asks the holder to return this generation of a lease, keeping at most the mode {@code keep}.
     * The table may repeat a recall.
     */
    void recall(SessionId holder, Leasable object, long generation, LeaseMode keep);
}
