package org.keelfs.metadata.transaction;

import org.keelfs.metadata.log.Transaction;
import org.keelfs.model.SessionId;
import org.keelfs.namespace.Evicted;
import org.keelfs.namespace.Orphans;
import org.keelfs.namespace.Suspensions;
import org.keelfs.schema.SessionRow;
import org.keelfs.schema.Tables;

/**
 * Ends a session. It deletes the session's recorded replies and pins, up to a limit, and the inodes
 * that only those pins kept alive. An evicted session stays on record, because its process could
 * still reach chunks (rule R11).
 */
public record EndSessionTransaction(SessionId session, boolean evicted)
        implements Transaction<Boolean> {
    /**
     * The most pins and recorded replies that this transaction deletes. {@link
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
