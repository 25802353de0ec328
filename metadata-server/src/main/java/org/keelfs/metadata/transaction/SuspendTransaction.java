package org.keelfs.metadata.transaction;

import org.keelfs.metadata.log.Transaction;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.Suspensions;
import org.keelfs.schema.Tables;

/** {@link Suspensions#suspend}. */
public record SuspendTransaction(SessionId session, long epoch, long nowMs)
        implements Transaction<Long> {
    @Override
    public Long apply(Tables tables) {
        return Suspensions.suspend(tables, session, epoch, nowMs);
    }
}
