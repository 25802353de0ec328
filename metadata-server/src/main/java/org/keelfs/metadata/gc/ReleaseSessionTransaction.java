package org.keelfs.metadata.gc;

import org.keelfs.metadata.log.Transaction;
import org.keelfs.metadata.transaction.EndSessionTransaction;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.Orphans;
import org.keelfs.schema.Tables;

/**
 * Deletes a batch of the pins and stored replies of an ended session. Returns whether more remain.
 */
public record ReleaseSessionTransaction(SessionId session) implements Transaction<Boolean> {
    @Override
    public Boolean apply(Tables tables) {
        int limit = EndSessionTransaction.ROWS_MAX;
        boolean answers = tables.deleteReplies(session, 0, Long.MAX_VALUE, limit);
        boolean pins = Orphans.releasePins(tables, session, limit);
        return answers || pins;
    }
}
