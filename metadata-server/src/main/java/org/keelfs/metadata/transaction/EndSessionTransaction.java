package org.keelfs.metadata.transaction;

import org.keelfs.metadata.log.Transaction;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.Evicted;
import org.keelfs.namespace.Orphans;
import org.keelfs.namespace.Suspensions;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.Tables;

/**
 * Ends a session: deletes its answers and pins, and the inodes that only these pins kept alive, a
 * limited number at once. An evicted session stays on record, because it could still reach chunks
 * (rule R11).
 */
public record EndSessionTransaction(SessionId session, boolean evicted)
        implements Transaction<Boolean> {
    /**
     * Pins and answers that one command deletes. {@link
     * org.keelfs.metadata.gc.ReleaseSessionTransaction} deletes the rest.
     */
    public static final int ROWS_MAX = 512;

    @Override
    public Boolean apply(Tables tables) {
        SessionRow row = tables.session(session);
        if (row == null || row.state() != SessionRow.State.OPEN) {
            return false;
        }
        long answered = row.answeredSequence() + 1;
        var _ = tables.deleteReplies(session, row.acknowledgedSequence() + 1, answered, ROWS_MAX);
        // The state changes first: chunks that are removed with the pins must count as exposed to
        // the evicted session.
        if (evicted) {
            Evicted.evict(tables, row);
        } else {
            tables.deleteSession(session);
            Suspensions.onEnded(tables, row);
        }
        var _ = Orphans.releasePins(tables, session, ROWS_MAX);
        return true;
    }
}
